package e2e

import (
	"archive/zip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"netchecker/test/kube/child"
	"netchecker/test/kube/cluster"
)

// alertmanager is Debian's, on a node of its own choice.
type alertmanager struct {
	node *cluster.Node
	url  string
}

// pager starts an Alertmanager that pages nobody on a node.
func (w *world) pager(t *testing.T, n *cluster.Node) *alertmanager {
	t.Helper()
	if _, err := exec.LookPath("prometheus-alertmanager"); err != nil {
		t.Fatal("no Alertmanager: make setup installs it: ", err)
	}
	config := w.Path("alertmanager.yml")
	if err := os.WriteFile(config,
		[]byte("route: {receiver: nobody}\nreceivers: [{name: nobody}]\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	m := &alertmanager{node: n, url: "http://" + n.Address + ":9093"}
	daemon := &child.Daemon{
		Name: "alertmanager", Log: w.Path("alertmanager.log"),
		Command: append(n.Enter(), "prometheus-alertmanager", "--config.file="+config,
			"--storage.path="+w.Path("alertmanager"),
			"--web.listen-address="+n.Address+":9093", "--cluster.listen-address="),
		Ready: func(ctx context.Context) error {
			_, err := m.alerts(ctx)
			return err
		},
	}
	if err := daemon.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(daemon.Kill)
	return m
}

// alerts is the list of active ones, as JSON.
func (m *alertmanager) alerts(ctx context.Context) (string, error) {
	status, body, err := fetch(ctx, m.node.HTTP(), m.url+"/api/v2/alerts?active=true")
	if err == nil && status != 200 {
		err = fmt.Errorf("status %d: %s", status, body)
	}
	return body, err
}

// sameSentence wants a person to read one sentence about a broken node wherever they look.
func (w *world) sameSentence(t *testing.T, m *alertmanager, victim string) {
	t.Helper()
	admin := person{w, t, w.Kubeconfig}
	const explain = "kubectl netcheck explain"
	places := map[string]func(ctx context.Context) (string, error){
		"the page": func(ctx context.Context) (string, error) {
			_, body, err := w.get(ctx, "/api/v1/overview")
			return body, err
		},
		"kubectl describe node": func(ctx context.Context) (string, error) {
			return admin.runs(ctx, "kubectl", "describe", "node", victim)
		},
		"Alertmanager": m.alerts,
		explain: func(ctx context.Context) (string, error) {
			return admin.runs(ctx, "kubectl", "netcheck", "explain", victim)
		},
		"kubectl netcheck bundle": func(ctx context.Context) (string, error) {
			file := w.Path("ticket.zip")
			defer os.Remove(file)
			if out, err := admin.runs(ctx, "kubectl", "netcheck", "bundle", "--file", file); err != nil {
				return out, err
			}
			return unzipped(file)
		},
	}
	summary := ""
	for where, look := range places {
		await(t, where, func() error {
			_, body, err := w.get(t.Context(), "/api/v1/findings")
			var answer struct {
				Findings []struct {
					Summary, Title, Detail string
					Remedy                 []struct{ Text string }
				}
			}
			if err != nil || json.Unmarshal([]byte(body), &answer) != nil || len(answer.Findings) != 1 {
				return fmt.Errorf("findings: %s %w", body, err)
			}
			f := answer.Findings[0]
			summary = f.Summary
			parts := []string{summary}
			if where == explain { // which gives each part a line
				parts = []string{f.Title, f.Detail}
				for _, step := range f.Remedy {
					parts = append(parts, step.Text)
				}
			}
			text, err := look(t.Context())
			// JSON escapes these characters of commands.
			text = strings.NewReplacer(`\u0026`, "&", `\u003c`, "<", `\u003e`, ">", `\"`, `"`).Replace(text)
			for _, part := range parts {
				if err != nil || part == "" || !strings.Contains(text, part) {
					return fmt.Errorf("no %q (%w) in\n%s", part, err, text)
				}
			}
			return nil
		})
	}
	t.Logf("said in %d places: %s", len(places)+1, summary)
}

// unzipped is the content of all files of an archive.
func unzipped(name string) (string, error) {
	archive, err := zip.OpenReader(name)
	if err != nil {
		return "", err
	}
	defer archive.Close()
	var all strings.Builder
	for _, f := range archive.File {
		r, err := f.Open()
		if err == nil {
			_, err = io.Copy(&all, r)
			r.Close()
		}
		if err != nil {
			return "", err
		}
	}
	return all.String(), nil
}
