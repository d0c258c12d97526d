package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// check refuses what cannot be released, before anything is built.
func (r *release) check(ctx context.Context) error {
	if !regexp.MustCompile(`^v[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.]+)?$`).MatchString(r.version) {
		return fmt.Errorf("version %q: want one such as v3.0.0", r.version)
	}
	changes, err := os.ReadFile(filepath.Join(r.dir, "CHANGELOG.md"))
	if err != nil {
		return err
	}
	heading := regexp.MustCompile(`(?m)^## ` + regexp.QuoteMeta(r.version[1:]) + ` / [0-9]{4}-[0-9]{2}-[0-9]{2}$`)
	if !heading.Match(changes) {
		return fmt.Errorf("CHANGELOG.md has no heading \"## %s / YYYY-MM-DD\"", r.version[1:])
	}
	chart, err := os.ReadFile(filepath.Join(r.dir, "deploy", "helm", "netchecker", "Chart.yaml"))
	if err != nil {
		return err
	}
	if line := "version: " + r.version[1:]; !strings.Contains(string(chart), "\n"+line+"\n") {
		return fmt.Errorf("the chart has no line %q, so it would replace that of another release", line)
	}
	state, err := output(ctx, r.dir, nil, "git", "status", "--porcelain", "--untracked-files=normal")
	if err != nil {
		return err
	}
	if state != "" {
		lines := strings.Split(strings.TrimSpace(state), "\n")
		return fmt.Errorf("the tree is dirty, its SBOM would name a commit that it was not made of: %s", few(lines))
	}
	if r.commit, err = output(ctx, r.dir, nil, "git", "rev-parse", "HEAD"); err != nil {
		return err
	}
	if r.epoch, err = output(ctx, r.dir, nil, "git", "show", "-s", "--format=%ct", "HEAD"); err != nil {
		return err
	}
	fmt.Println("looking for known vulnerabilities")
	if _, err = output(ctx, r.dir, nil, "tools/govulncheck.sh", "-strict"); err != nil {
		return err
	}
	return nil
}

// few joins the first few lines.
func few(lines []string) string {
	const most = 5
	if len(lines) > most {
		return strings.Join(lines[:most], ", ") + fmt.Sprintf(" and %d more", len(lines)-most)
	}
	return strings.Join(lines, ", ")
}

// output runs a program in a folder with further environment and returns what it prints. Its error has
// what the program said.
func output(ctx context.Context, dir string, env []string, program string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), env...)
	said := &strings.Builder{}
	cmd.Stderr = said
	printed, err := cmd.Output()
	if err == nil {
		return strings.TrimSpace(string(printed)), nil
	}
	if ctx.Err() != nil {
		return "", ctx.Err()
	}
	if text := strings.TrimSpace(said.String() + string(printed)); text != "" {
		err = errors.New(text)
	}
	return "", fmt.Errorf("%s: %w", strings.TrimSpace(program+" "+strings.Join(args[:min(len(args), 2)], " ")), err)
}
