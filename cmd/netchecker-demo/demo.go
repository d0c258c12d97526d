package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"time"

	"netchecker/api/client"
	"netchecker/test/oracle"
)

// demoServer is where the demonstration's server answers: the node port of a cluster, which netcheck tries first.
const demoServer = "127.0.0.1:31081"

// fault is what the demonstration breaks: the stage says in words how.
type fault struct {
	what    string
	command string
	inject  func(ctx context.Context) (heal func() error, err error)
	// follow runs the commands of a remedy; nil if the fault is not a real one.
	follow func(ctx context.Context, remedy []oracle.Step) error
}

// stage is a running mesh to demonstrate on.
type stage struct {
	nodes int
	fault fault
	close func() error
	// ask reads from the server.
	ask *client.Client
}

func demo(ctx context.Context, out io.Writer) (err error) {
	build := loopbackStage
	if os.Getuid() == 0 {
		build = labStage
	}
	s, err := build(ctx, out)
	if err != nil {
		return err
	}
	s.ask = client.New(client.Config{})
	defer func() {
		s.ask.Close()
		err = errors.Join(err, s.close())
	}()
	err = s.play(ctx, out)
	if ctx.Err() != nil {
		return nil // what was cut short may have failed; what it broke ends with the stage
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(out, `
The mesh goes on running. Open http://%[1]s/ in a browser, or try, in another terminal:

  curl http://%[1]s/api/v1/connectivity_check
  curl 'http://%[1]s/api/v1/matrix?format=text'
  curl 'http://%[1]s/api/v1/matrix?state=failing'
  curl 'http://%[1]s/api/v1/matrix?state=all&source=node1&destination=node3'
  curl http://%[1]s/api/v1/agents/
  curl http://%[1]s/metrics
  bin/netcheck explain node3
  bin/netcheck history

Ctrl-C ends it.
`, demoServer)
	<-ctx.Done()
	return nil
}

// play shows the healthy mesh, the broken one and the healed one. A demonstration cut short is no error.
func (s *stage) play(ctx context.Context, out io.Writer) error {
	total := 4*s.nodes*s.nodes - 2*s.nodes
	began := time.Now()
	ready := func(m *matrix) bool { return m.State == "ok" && m.count("ok") == total }
	if !s.await(ctx, out, fmt.Sprintf("waiting for all %d paths", total), ready) {
		return nil
	}
	fmt.Fprintf(out, "all %d paths ok after %.1f s\n\n", total, time.Since(began).Seconds())
	if err := s.show(ctx, out); err != nil {
		return err
	}
	fmt.Fprintf(out, "\nNow we break %s:\n  %s\n", s.fault.what, s.fault.command)
	began = time.Now()
	heal, err := s.fault.inject(ctx)
	if err != nil {
		return err
	}
	broken := 2 * (s.nodes - 1) // the paths of one kind between the broken node and the others
	if !s.await(ctx, out, "waiting for the matrix to say so", func(m *matrix) bool {
		return m.State == "failing" &&
			m.Paths["pod-to-pod"]["failing"] == broken && m.Paths["host-to-pod"]["failing"] == broken
	}) {
		return heal()
	}
	fmt.Fprintf(out, "all failing paths named after %.1f s\n\n", time.Since(began).Seconds())
	if err := s.show(ctx, out); err != nil {
		return errors.Join(err, heal())
	}
	remedy := s.explain(ctx, out, began)
	if !s.followAdvice(ctx, out, remedy) {
		fmt.Fprintf(out, "\nNow we heal it.\n")
		if err := heal(); err != nil {
			return err
		}
	}
	began = time.Now()
	if !s.await(ctx, out, "waiting for all paths", ready) {
		return nil
	}
	fmt.Fprintf(out, "all %d paths ok again after %.1f s\n", total, time.Since(began).Seconds())
	return nil
}

// followAdvice reports whether the commands of a remedy could be run.
func (s *stage) followAdvice(ctx context.Context, out io.Writer, remedy []oracle.Step) bool {
	if s.fault.follow == nil {
		return false
	}
	fmt.Fprintf(out, "\nNow we paste the finding's commands:\n")
	err := s.fault.follow(ctx, remedy)
	if err != nil {
		fmt.Fprintf(out, "That failed: %v\n", err)
	}
	return err == nil
}

// explainTime is how long the demonstration waits for the cause.
const explainTime = 20 * time.Second

// explain waits until the server names what is broken, prints it and returns its remedy.
func (s *stage) explain(ctx context.Context, out io.Writer, began time.Time) []oracle.Step {
	ctx, cancel := context.WithTimeout(ctx, explainTime)
	defer cancel()
	fmt.Fprintln(out)
	var found []oracle.Finding
	isNamed := func(m *matrix) bool {
		found = m.Findings
		return len(found) > 0 && found[0].Settled
	}
	if !s.await(ctx, out, "waiting for the cause", isNamed) {
		return nil
	}
	fmt.Fprintf(out, "what is broken, after %.1f s (curl http://%s/api/v1/findings):\n",
		time.Since(began).Seconds(), demoServer)
	for _, f := range found {
		fmt.Fprintf(out, "  %s: %s\n", f.Severity, f.Summary)
	}
	return found[0].Remedy
}

// matrix is what the demonstration reads of the matrix.
type matrix struct {
	State    string                    `json:"state"`
	Paths    map[string]map[string]int `json:"paths"`
	Findings []oracle.Finding          `json:"findings"`
}

// count adds up what the path kinds have: total, or a state.
func (m *matrix) count(what string) (n int) {
	for _, p := range m.Paths {
		n += p[what]
	}
	return n
}

// tellAfter is how long a wait says nothing new.
const tellAfter = 2 * time.Second

// await asks the server until ready is true; false when ctx ended first.
func (s *stage) await(ctx context.Context, out io.Writer, what string, ready func(*matrix) bool) bool {
	fmt.Fprintf(out, "%s ...\n", what)
	told, last := time.Now(), ""
	for ctx.Err() == nil {
		m, err := s.matrix(ctx)
		if err == nil && ready(m) {
			return true
		}
		if err == nil && time.Since(told) > tellAfter {
			if now := fmt.Sprintf("  %d paths ok, %d failing", m.count("ok"), m.count("failing")); now != last {
				fmt.Fprintln(out, now)
				last = now
			}
			told = time.Now()
		}
		select {
		case <-ctx.Done():
		case <-time.After(100 * time.Millisecond):
		}
	}
	return false
}

// matrix asks the demonstration's server.
func (s *stage) matrix(ctx context.Context) (*matrix, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	body, err := s.ask.Get(ctx, demoServer, "/api/v1/matrix", nil)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	m := new(matrix)
	return m, json.NewDecoder(body).Decode(m)
}

// show prints the matrix as curl does.
func (s *stage) show(ctx context.Context, out io.Writer) error {
	fmt.Fprintf(out, "$ curl 'http://%s/api/v1/matrix?format=text'\n", demoServer)
	body, err := s.ask.Get(ctx, demoServer, "/api/v1/matrix", url.Values{"format": {"text"}})
	if err == nil {
		defer body.Close()
		_, err = io.Copy(out, body)
	}
	if ctx.Err() != nil {
		return nil
	}
	return err
}
