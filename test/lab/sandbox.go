package lab

import (
	"bufio"
	"bytes"
	"context"
	_ "embed"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"
)

var (
	//go:embed sandbox.sh
	sandboxScript string
	//go:embed systemctl.sh
	systemctlScript []byte
)

const (
	sandboxPath = "PATH=/usr/local/sbin:/usr/sbin:/usr/bin:/sbin:/bin"
	// sandboxCaps leave out mounts, modules, devices and the clock.
	sandboxCaps = "-all,+net_admin,+net_raw,+net_bind_service,+net_broadcast," +
		"+chown,+dac_override,+fowner,+setuid,+setgid,+setpcap,+kill,+audit_write"
)

// Shell runs a command line as an operator would, as root on a node or in a pod, and returns its output. The error of
// a command that fails wraps an *exec.ExitError.
//
// The command runs in the sandbox of that namespace, which has its own processes and a copy-on-write view of this
// machine's files. The sandbox keeps files and daemons from call to call.
func (l *Lab) Shell(ctx context.Context, ns, line string) (string, error) {
	return l.shellInput(ctx, ns, nil, line)
}

// Install copies a program into the sandbox of a namespace, unless it is there.
func (l *Lab) Install(ctx context.Context, ns, program string) error {
	file, err := os.Open(program)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = l.shellInput(ctx, ns, file, "p=/usr/local/sbin/"+filepath.Base(program)+
		"; test -e $p || { cat >$p.$$ && chmod +x $p.$$ && mv $p.$$ $p; }")
	return err
}

func (l *Lab) shellInput(ctx context.Context, ns string, stdin io.Reader, line string) (string, error) {
	sandbox, err := l.sandbox(ns)
	if err != nil {
		return "", fmt.Errorf("sandbox of %s: %w", ns, err)
	}
	cmd := exec.CommandContext(ctx, "nsenter", "--target", fmt.Sprint(sandbox.Pid()),
		"--mount", "--net", "--pid", "--ipc", "--uts", "--root", "--wd",
		"setpriv", "--bounding-set", sandboxCaps, "--inh-caps", "-all", "sh", "-c", line)
	var out bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, &out, &out
	cmd.Env = []string{sandboxPath, "HOME=/run", "LC_ALL=C.UTF-8"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = time.Second
	if err := cmd.Run(); err != nil {
		return out.String(), fmt.Errorf("%s: %s: %w: %s", ns, line, err, bytes.TrimSpace(out.Bytes()))
	}
	return out.String(), nil
}

// sandbox returns the first process of a namespace's sandbox, and starts it unless it runs.
func (l *Lab) sandbox(ns string) (*Process, error) {
	s, err := l.space(ns)
	if err != nil {
		return nil, err
	}
	l.sandboxMu.Lock()
	defer l.sandboxMu.Unlock()
	if s.sandbox != nil {
		select {
		case <-s.sandbox.Done():
		default:
			return s.sandbox, nil
		}
	}
	s.sandbox, err = l.startSandbox(ns)
	return s.sandbox, err
}

func (l *Lab) startSandbox(ns string) (*Process, error) {
	state := filepath.Join(stateDir, l.cfg.Name)
	dir := filepath.Join(state, "sandbox")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(state, "systemctl"), systemctlScript, 0o755); err != nil {
		return nil, err
	}
	reader, writer, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	var stderr bytes.Buffer
	p := l.Command(ns, "sh", "-c", sandboxScript, "sandbox", dir)
	p.Root, p.isSandbox = true, true
	p.Env = []string{sandboxPath}
	p.Stdout, p.Stderr = writer, &stderr
	err = p.Start()
	writer.Close()
	if err != nil {
		return nil, err
	}
	if _, err := bufio.NewReader(reader).ReadString('\n'); err != nil {
		<-p.Done()
		return nil, fmt.Errorf("%v: %s", p.err, bytes.TrimSpace(stderr.Bytes()))
	}
	return p, nil
}

func (l *Lab) killSandboxes() {
	for _, p := range l.processes(func(string) bool { return true }) {
		if p.isSandbox {
			p.Kill()
		}
	}
}
