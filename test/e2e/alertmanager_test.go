//go:build lab

package e2e

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"netchecker/test/support/ports"
)

// TestAlertmanagerPagesOnce has two servers find one fault and tell a real Alertmanager, which pages somebody. The
// agents are made up, so that it needs neither root nor a lab.
func TestAlertmanagerPagesOnce(t *testing.T) {
	t.Parallel()
	pages := make(chan page, 100)
	pager := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var p page
		if err := json.NewDecoder(r.Body).Decode(&p); err != nil {
			t.Error(err)
		}
		pages <- p
	}))
	t.Cleanup(pager.Close)
	m := newAlertmanager(t, pager.URL)
	m.start()
	servers := [2]*madeUp{startMadeUp(t, m.url), startMadeUp(t, m.url)}
	for _, s := range servers {
		s.do("fault overlay node3")
	}
	if p := awaitPage(t, pages); p.Status != "firing" || len(p.Alerts) != 1 || p.Alerts[0].Labels["node"] != "node3" {
		t.Fatalf("the first page is %+v", p)
	}
	for _, s := range servers {
		s.awaitAccepted()
	}
	found := m.alerts()
	if len(found) != 1 {
		t.Fatalf("two servers made %d alerts: %+v", len(found), found)
	}

	m.stop()
	m.start() // it knows no alerts now
	m.await("the alert repeated", func() bool { return len(m.alerts()) == 1 })
	for _, s := range servers {
		s.do("heal")
	}
	m.await("no alert", func() bool { return len(m.alerts()) == 0 })
	if p := awaitPage(t, pages); p.Status != "resolved" || len(p.Alerts) != 1 {
		t.Errorf("the second page is %+v", p)
	}
}

// page is what the pager gets: a notification of Alertmanager's webhook receiver.
type page struct {
	Status string
	Alerts []struct{ Labels, Annotations map[string]string }
}

func awaitPage(t *testing.T, pages <-chan page) page {
	t.Helper()
	select {
	case p := <-pages:
		return p
	case <-time.After(patience):
		t.Fatal("nobody is paged")
	}
	return page{}
}

// alertmanager is Debian's, on a port of its own.
type alertmanager struct {
	t       *testing.T
	dir     string
	url     string
	process *exec.Cmd
	ended   chan error // what process.Wait returned
}

func newAlertmanager(t *testing.T, pager string) *alertmanager {
	t.Helper()
	if _, err := exec.LookPath("prometheus-alertmanager"); err != nil {
		t.Fatal("no Alertmanager: make setup installs it: ", err)
	}
	config := fmt.Sprintf(`
route: {receiver: pager, group_by: [alertname], group_wait: 1s, group_interval: 1s}
receivers:
  - name: pager
    webhook_configs: [{url: %q}]
`, pager)
	m := &alertmanager{t: t, dir: t.TempDir()}
	if err := os.WriteFile(filepath.Join(m.dir, "config.yml"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	free, err := ports.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	m.url = fmt.Sprintf("http://127.0.0.1:%d", free[0])
	t.Cleanup(m.stop)
	return m
}

func (m *alertmanager) start() {
	m.t.Helper()
	m.process = exec.Command("prometheus-alertmanager", "--config.file="+m.dir+"/config.yml",
		"--storage.path="+m.dir+"/data",
		"--web.listen-address="+strings.TrimPrefix(m.url, "http://"), "--cluster.listen-address=")
	var log bytes.Buffer
	m.process.Stdout, m.process.Stderr = &log, &log
	m.process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	started, ended := make(chan error), make(chan error, 1)
	go func() {
		runtime.LockOSThread() // the kernel sends Pdeathsig when the thread that started the process ends
		defer runtime.UnlockOSThread()
		err := m.process.Start()
		started <- err
		if err == nil {
			ended <- m.process.Wait()
		}
	}()
	if err := <-started; err != nil {
		m.t.Fatal(err)
	}
	m.ended = ended
	m.await("Alertmanager", func() bool {
		r, err := http.Get(m.url + "/-/ready")
		if err == nil {
			r.Body.Close()
		}
		return err == nil && r.StatusCode == http.StatusOK
	})
}

func (m *alertmanager) stop() {
	if m.process == nil {
		return
	}
	if err := m.process.Process.Signal(syscall.SIGTERM); err != nil {
		m.t.Error(err)
	}
	if err := <-m.ended; err != nil {
		m.t.Errorf("alertmanager: %v\n%s", err, m.process.Stderr)
	}
	m.process = nil
}

// await waits twice as long as alerts take to be repeated.
func (m *alertmanager) await(what string, is func() bool) {
	m.t.Helper()
	for end := time.Now().Add(2 * patience); !is(); pause(m.t.Context()) {
		if time.Now().After(end) {
			m.t.Fatalf("no %s within %v", strings.TrimPrefix(what, "no "), 2*patience)
		}
	}
}

// known is an alert as Alertmanager lists it.
type known struct {
	Labels, Annotations map[string]string
	Status              struct{ State string }
}

func (m *alertmanager) alerts() (all []known) {
	m.t.Helper()
	r, err := http.Get(m.url + "/api/v2/alerts")
	if err != nil {
		m.t.Fatal(err)
	}
	defer r.Body.Close()
	if err := json.NewDecoder(r.Body).Decode(&all); err != nil {
		m.t.Fatal(err)
	}
	return all
}

// madeUp is a real server whose agents are made up: test/synthetic.
type madeUp struct {
	t      *testing.T
	url    string
	in     io.Writer
	answer *bufio.Scanner
}

func startMadeUp(t *testing.T, alertmanager string) *madeUp {
	t.Helper()
	process := exec.Command(filepath.Join(bin, "synthetic"), "-nodes", "5", "-alertmanager", alertmanager)
	process.Stderr = os.Stderr
	in, err := process.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := process.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := process.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		in.Close() // which ends it
		if err := process.Wait(); err != nil {
			t.Error(err)
		}
	})
	s := &madeUp{t: t, in: in, answer: bufio.NewScanner(out)}
	if !s.answer.Scan() {
		t.Fatal("the server does not start")
	}
	s.url = s.answer.Text()
	return s
}

func (s *madeUp) do(command string) {
	s.t.Helper()
	fmt.Fprintln(s.in, command)
	if !s.answer.Scan() || s.answer.Text() != "ok" {
		s.t.Fatalf("%s: %q", command, s.answer.Text())
	}
}

// awaitAccepted waits until the Alertmanager has accepted an alert of this server.
func (s *madeUp) awaitAccepted() {
	s.t.Helper()
	accepted := regexp.MustCompile(`netchecker_notifications_total\{[^}]*result="accepted"\} [1-9]`)
	for end := time.Now().Add(patience); time.Now().Before(end); pause(s.t.Context()) {
		r, err := http.Get(s.url + "metrics")
		if err != nil {
			s.t.Fatal(err)
		}
		text, err := io.ReadAll(r.Body)
		r.Body.Close()
		if err == nil && accepted.Match(text) {
			return
		}
	}
	s.t.Fatal("a server tells the Alertmanager nothing")
}
