package yamlfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRead_RefusesTextThatYAMLWouldDrop(t *testing.T) {
	name := filepath.Join(t.TempDir(), "values.yaml")
	if err := os.WriteFile(name, []byte("a: b\n---\nselector: !spot, pool=a\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := Read[map[string]string](name); err == nil || !strings.Contains(err.Error(), "line 3") {
		t.Errorf("%v, %v", got, err)
	}
}
