//go:build evaluators

package evaluators

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"netchecker/test/support/locked"
	"netchecker/test/support/ports"
)

const monitoring = "../../deploy/monitoring"

// patience bounds every wait. It is shorter than the five minutes for which a series outlasts a missing stale marker.
const patience = 3 * time.Minute

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// await calls a condition until it returns nil.
func await(t *testing.T, what string, condition func() error) {
	t.Helper()
	began := time.Now()
	for err := condition(); err != nil; err = condition() {
		if time.Since(began) > patience {
			t.Fatalf("waited %v for %s: %v", patience, what, err)
		}
		time.Sleep(200 * time.Millisecond)
	}
	t.Logf("FIGURE %s after %.0f s", what, time.Since(began).Seconds())
}

// programPath returns where test/evaluators.sh has put a program.
func programPath(t *testing.T, name string) string {
	cmd := exec.CommandContext(t.Context(), "../evaluators.sh")
	cmd.Stderr = os.Stderr
	dir, err := cmd.Output()
	check(t, err)
	return filepath.Join(strings.TrimSpace(string(dir)), name)
}

// program is a process that serves HTTP on loopback.
type program struct {
	t             *testing.T
	name, address string
	args          []string
	log           locked.Buffer
	cmd           *exec.Cmd
}

func startProgram(t *testing.T, name, listenFlag string, args ...string) *program {
	port, err := ports.Free(1)
	check(t, err)
	p := &program{t: t, name: name, address: fmt.Sprint("127.0.0.1:", port[0])}
	p.args = append(args, listenFlag+"="+p.address)
	t.Cleanup(func() {
		p.stop()
		if t.Failed() {
			t.Logf("log of %s:\n%s", name, p.log.String())
		}
	})
	p.start()
	return p
}

func (p *program) url() string { return "http://" + p.address }

func (p *program) start() {
	p.cmd = exec.Command(programPath(p.t, p.name), p.args...)
	p.cmd.Stdout, p.cmd.Stderr = &p.log, &p.log
	check(p.t, p.cmd.Start())
	await(p.t, "the start of "+p.name, func() error {
		response, err := http.Get(p.url() + "/-/ready")
		if err != nil {
			return err
		}
		response.Body.Close()
		if response.StatusCode != http.StatusOK && p.name != "vmalert" { // which has no such route
			return fmt.Errorf("status %d", response.StatusCode)
		}
		return nil
	})
}

func (p *program) stop() {
	if p.cmd == nil || p.cmd.Process == nil {
		return
	}
	p.cmd.Process.Signal(syscall.SIGTERM) // fails if it has ended already
	p.cmd.Wait()                          // the log has the reason
	p.cmd = nil
}

// writeFile writes a file into a new directory, and returns its name.
func writeFile(t *testing.T, text string) string {
	name := filepath.Join(t.TempDir(), "file.yml")
	check(t, os.WriteFile(name, []byte(text), 0o600))
	return name
}

func scrapeConfig(target string) string {
	const job = "{job_name: server, scrape_interval: 15s, static_configs: [{targets: [%q]}]}"
	return fmt.Sprintf("scrape_configs: ["+job+"]\n", target)
}

// startPrometheus scrapes a target, and evaluates the rule files that a pattern matches.
func startPrometheus(t *testing.T, target, rules string) *program {
	config := scrapeConfig(target) + fmt.Sprintf("rule_files: [%q]\n", rules)
	return startProgram(t, "prometheus", "--web.listen-address",
		"--config.file="+writeFile(t, config), "--storage.tsdb.path="+t.TempDir())
}

// startVMAlert is startPrometheus with VictoriaMetrics as the scraper and the store.
func startVMAlert(t *testing.T, target, rules string) *program {
	store := startProgram(t, "victoria-metrics", "-httpListenAddr",
		"-promscrape.config="+writeFile(t, scrapeConfig(target)), "-storageDataPath="+t.TempDir())
	return startProgram(t, "vmalert", "-httpListenAddr", "-rule="+rules, "-notifier.blackhole",
		"-datasource.url="+store.url(), "-remoteWrite.url="+store.url(), "-remoteRead.url="+store.url())
}
