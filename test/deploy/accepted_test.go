package deploy

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestKustomize_TakesThePatchForAcceptedFindings(t *testing.T) {
	page, err := os.ReadFile(root + "/../docs/accepted-findings.md")
	if err != nil {
		t.Fatal(err)
	}
	_, patch, _ := strings.Cut(string(page), "\npatches:")
	patch, _, _ = strings.Cut(patch, "```")
	dir := t.TempDir()
	if err := os.CopyFS(filepath.Join(dir, "base"), os.DirFS(root+"/base")); err != nil {
		t.Fatal(err)
	}
	overlay := []byte("resources: [base]\npatches:" + patch)
	if err := os.WriteFile(filepath.Join(dir, "kustomization.yaml"), overlay, 0o600); err != nil {
		t.Fatal(err)
	}
	server := fmt.Sprint(plain(t, kustomized(t, dir)["Deployment netchecker/netchecker-server"]))
	if !strings.Contains(server, "NETCHECKER_ACCEPTED_FINDINGS") || !strings.Contains(server, "pool=dmz") {
		t.Errorf("the server has no list: %s", server)
	}
}
