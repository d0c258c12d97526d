//go:build lab

package read

import (
	"fmt"
	"net/netip"
	"os/exec"
	"slices"
	"syscall"
	"testing"
)

// otherNamespace returns the ID of a process that holds a network namespace until the test ends.
func otherNamespace(t *testing.T) int {
	holder := exec.CommandContext(t.Context(), "sleep", "infinity")
	holder.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if err := holder.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = holder.Wait() }) // it was killed
	return holder.Process.Pid
}

func TestPodReader_TellsPodsFromOtherLinks(t *testing.T) {
	const veth = "link add %[1]s up type veth peer name %[1]s netns %[2]d\n"
	for _, tt := range []struct {
		name, link    string
		wantPods      []string
		hasBranchPods bool
	}{
		{"a pod", "eni2", []string{"eni1", "eni2"}, false},
		{"another container", "veth2", []string{"eni1"}, false},
		{"a pod with a security group", "vlan2", []string{"eni1"}, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			ownNamespace(t)
			link(t, "vlan100", 1500, "192.0.2.1/24") // the node's own link only has such a name
			pods := otherNamespace(t)
			batch(t, fmt.Sprintf(veth, "eni1", pods)+fmt.Sprintf(veth, tt.link, pods)+"route add 10.0.0.1 dev eni1",
				"ip", "-batch", "-")

			got, err := new(PodReader).Read([]netip.Addr{netip.MustParseAddr("10.0.0.1")}, nil)
			if err != nil {
				t.Fatal(err)
			}
			var links []string
			for _, pod := range got.Pods {
				links = append(links, pod.Link)
			}
			if !slices.Equal(links, tt.wantPods) || got.HasBranchPods != tt.hasBranchPods {
				t.Errorf("pods %v, branch pods %t; want %v, %t", links, got.HasBranchPods,
					tt.wantPods, tt.hasBranchPods)
			}
		})
	}
}
