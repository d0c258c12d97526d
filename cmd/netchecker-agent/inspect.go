package main

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"time"

	"golang.org/x/sys/unix"

	"netchecker/cmd/cli"
	"netchecker/probe/evidence/firewall"
	"netchecker/probe/evidence/read"
)

// debuggerRoot is where kubectl debug mounts the node's files.
const debuggerRoot = "/host"

func runInspection(text string) error {
	query, err := firewall.ParseQuery(text)
	if err != nil {
		return cli.Usagef("-inspect: %w", err)
	}
	runtime.LockOSThread() // capabilities belong to a thread
	raiseCapabilities()
	node, err := read.Node(time.Now().Add(time.Minute))
	if errors.Is(err, unix.EPERM) {
		return errors.New("cannot read the firewall's rules without NET_ADMIN: use sudo, " +
			"or kubectl debug with --profile=sysadmin")
	}
	if err != nil {
		return fmt.Errorf("cannot read the firewall's rules: %w", err)
	}
	node.Files = os.DirFS("/")
	if _, err := os.Stat(debuggerRoot + "/etc"); err == nil {
		node.Files = os.DirFS(debuggerRoot)
	}
	fmt.Print(firewall.Inspect(node, query))
	if len(node.Unread) > 0 {
		return errors.New("cannot read all of the firewall's rules")
	}
	return nil
}

// raiseCapabilities makes the permitted ones effective. The image's user is not root, so a privileged container has
// only those that the image permits this program. If this fails, reading the rules reports it.
func raiseCapabilities() {
	header, sets := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, [2]unix.CapUserData{}
	if unix.Capget(&header, &sets[0]) == nil {
		sets[0].Effective = sets[0].Permitted
		unix.Capset(&header, &sets[0])
	}
}
