package lab

import (
	"fmt"
	"os/exec"
	"strings"

	"golang.org/x/sys/unix"
)

// needed are the programs that build and break a lab, with the Debian package of each. The purpose
// "lab" of test/setup.sh installs them.
var needed = []struct{ program, pkg string }{
	{"ip", "iproute2"}, {"iptables-restore", "iptables"}, {"nft", "nftables"}, {"modprobe", "kmod"},
}

// checkMachine says what this machine lacks for a lab.
func checkMachine(cfg Config) error {
	if err := checkPrograms(); err != nil {
		return err
	}
	if err := loadModules(cfg.Modules()...); err != nil {
		return err
	}
	if err := loadNetfilter(); err != nil {
		return err
	}
	return needBridgeFilter()
}

// loadNetfilter has the kernel load nfnetlink before nodes are built in parallel. While one of them loads it, the
// requests of the others can be refused.
func loadNetfilter() error {
	socket, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_NETFILTER)
	if err != nil {
		return fmt.Errorf("open a netfilter socket: %w", err)
	}
	return unix.Close(socket)
}

// checkPrograms says which programs are missing before anything is built, and how to get them.
func checkPrograms() error {
	var programs, packages []string
	for _, n := range needed {
		if _, err := exec.LookPath(n.program); err != nil {
			programs, packages = append(programs, n.program), append(packages, n.pkg)
		}
	}
	if len(programs) == 0 {
		return nil
	}
	return fmt.Errorf("not found in PATH: %s (on Debian: apt-get install %s)",
		strings.Join(programs, ", "), strings.Join(packages, " "))
}
