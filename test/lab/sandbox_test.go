//go:build lab

package lab

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func startPair(t *testing.T) *Lab {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	l, err := Start(t.Context(), Config{Nodes: 2, IPv6: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

func TestShell_KeepsChangesOnItsNode(t *testing.T) {
	l := startPair(t)
	dir := t.TempDir()
	file := filepath.Join(dir, "written")
	for _, step := range [][2]string{
		{"node1", "mkdir -p " + dir + " && touch " + file},
		{"node1", "test -e " + file},
		{"node2", "test ! -e " + file},
		{"node1", "test -w /proc/sys/net/ipv4/ip_forward"},
		{"node1", "test ! -w /proc/sys/vm/swappiness && test ! -w /sys/module"},
		{"node1", "test ! -e " + stateDir + " && test -e /sys/class/net/cni0"},
		{"node1", "! setpriv --dump | grep -e sys_module -e sys_admin"},
		{"node1", "systemctl start systemd-networkd && systemctl restart systemd-networkd"},
	} {
		if _, err := l.Shell(t.Context(), step[0], step[1]); err != nil {
			t.Error(err)
		}
	}
	if _, err := os.Stat(file); err == nil {
		t.Errorf("%s exists outside the sandbox", file)
	}
}

func TestFirewalls_SurviveReloadAndBoot(t *testing.T) {
	for _, firewall := range Firewalls() {
		t.Run(string(firewall), func(t *testing.T) {
			l := startPair(t)
			connects := func(from string, to Endpoint, port string, timeout time.Duration) bool {
				listener, err := l.Listen(to.Namespace, "tcp", port)
				if err != nil {
					t.Fatal(err)
				}
				defer listener.Close()
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				conn, err := l.Dial(ctx, from, "tcp", to.Addr.String()+port)
				if err == nil {
					conn.Close()
				}
				return err == nil
			}
			check := func(event string, err error) {
				if err != nil {
					t.Fatal(err)
				}
				if !connects("node1", l.Node(2), ":8095", time.Minute) ||
					!connects("pod1", l.Pod(2), ":80", time.Minute) {
					t.Errorf("after the %s, an open port is closed", event)
				}
				if connects("node1", l.Node(2), ":80", 200*time.Millisecond) {
					t.Errorf("after the %s, a closed port is open", event)
				}
			}
			check("start", l.StartFirewall(t.Context(), 2, firewall, Admit{Tunnel: true, Forwarding: true}))
			check("reload", l.Reload(t.Context(), 2))
			check("boot", l.Boot(t.Context(), 2))
		})
	}
}
