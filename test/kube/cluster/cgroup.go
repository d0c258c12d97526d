package cluster

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const cgroupRoot = "/sys/fs/cgroup"

// usableCgroups checks that the machine has the controllers that the kubelet needs, in cgroup v1 or v2.
func usableCgroups() error {
	unified, _ := os.ReadFile(filepath.Join(cgroupRoot, "cgroup.controllers")) // v1 has no such file
	for _, controller := range []string{"cpu", "cpuset", "memory", "pids"} {
		if slices.Contains(strings.Fields(string(unified)), controller) {
			continue
		}
		if _, err := os.Stat(filepath.Join(cgroupRoot, controller)); err != nil {
			return fmt.Errorf("a cluster needs the cgroup controller %s, which %s lacks", controller, cgroupRoot)
		}
	}
	return nil
}

// removeCgroups removes the cgroups of the cluster in a folder. They stay for a moment after their
// last process, so it tries for a while; what is left then costs nothing but its name.
func removeCgroups(dir string) {
	for range 50 {
		left := 0
		v1, _ := filepath.Glob(filepath.Join(cgroupRoot, "*", filepath.Base(dir)))
		v2 := filepath.Join(cgroupRoot, filepath.Base(dir))
		for _, root := range append(v1, v2) {
			var groups []string
			filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
				if err == nil && d.IsDir() {
					groups = append(groups, path)
				}
				return nil
			})
			for _, group := range slices.Backward(groups) {
				if os.Remove(group) != nil {
					left++
				}
			}
		}
		if left == 0 {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func runAll(ctx context.Context, command []string) error {
	out, err := exec.CommandContext(ctx, command[0], command[1:]...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%v: %w: %s", command, err, out)
	}
	return nil
}
