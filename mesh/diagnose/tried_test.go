package diagnose

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// replayedRows tests the diagnosis with what agents read on other kernels.
const replayedRows = "../../test/e2e/kernels_rows_test.go"

// untried are causes that no test has said.
var untried = []string{
	"FilterRule", "KeyMismatch", // reserved: no finding has them
	"SelfDoubt", "ServiceSlow",
}

// TestEveryCauseIsTried wants each cause in a golden file or in a test of this package.
func TestEveryCauseIsTried(t *testing.T) {
	constants, err := os.ReadFile("causes/cause.go")
	if err != nil {
		t.Fatal(err)
	}
	var said strings.Builder
	for _, pattern := range []string{"*_test.go", "testdata/*.golden", replayedRows} {
		files, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			said.Write(text)
		}
	}
	words := map[string]bool{}
	for _, word := range regexp.MustCompile(`(?:causes\.|/|hasCause\(")\w+`).FindAllString(said.String(), -1) {
		words[word] = true
	}
	all := regexp.MustCompile(`(\w+) +Cause = "(\w+)"`).FindAllStringSubmatch(string(constants), -1)
	if len(all) < 50 {
		t.Fatalf("found %d causes only", len(all))
	}
	for _, m := range all {
		isTried := words["causes."+m[1]] || words["/"+m[2]] || words[`hasCause("`+m[2]]
		isListed := slices.Contains(untried, m[1])
		switch {
		case !isTried && !isListed:
			t.Errorf("no test finds the cause %s: add a row to shownFaults in causes_test.go", m[1])
		case isTried && isListed:
			t.Errorf("a test finds the cause %s: remove it from untried", m[1])
		}
	}
}
