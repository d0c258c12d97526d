package diagnose

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"netchecker/mesh/diagnose/internal/dataplane"
)

var (
	// saidInGolden matches a sentence in a golden file, and quoted one in an example of a document.
	saidInGolden = regexp.MustCompile(`(?m)^  \w+/\w* (?:critical|warning|info)\n  (.+)$`)
	quoted       = regexp.MustCompile(`(?m)^ *(?:critical|warning|info): (.+?)(?: \(\w+, for \w+\))?$`)
	// anyNumber matches what differs between two worlds: addresses and numbers, those of nodes included.
	anyNumber = regexp.MustCompile(`(?:[0-9a-f]{2}:){5}[0-9a-f]{2}|[0-9][0-9.,/]*`)
)

// sentencesOf returns the sentences that a pattern finds in files, by the first file that has them.
func sentencesOf(t *testing.T, pattern *regexp.Regexp, globs ...string) map[string]string {
	t.Helper()
	out := map[string]string{}
	for _, glob := range globs {
		files, err := filepath.Glob(glob)
		if err != nil || len(files) == 0 {
			t.Fatalf("%s: %d files, %v", glob, len(files), err)
		}
		for _, file := range slices.Backward(files) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range pattern.FindAllStringSubmatch(string(text), -1) {
				sentence := strings.ReplaceAll(m[1], dataplane.AnyProxy.Name, "kube-proxy") // in a lab, none listens
				out[anyNumber.ReplaceAllString(sentence, "0")] = file
			}
		}
	}
	return out
}

// TestDocumentsQuoteFindings compares the findings in examples with the golden files: a sentence that was mended there
// must not live on in a document.
func TestDocumentsQuoteFindings(t *testing.T) {
	said := sentencesOf(t, saidInGolden, "testdata/*.golden")
	quotes := sentencesOf(t, quoted, "../../README.md", "../../docs/*.md")
	if len(quotes) < 4 {
		t.Errorf("found %d findings in documents only: does the pattern still fit?", len(quotes))
	}
	for sentence, file := range quotes {
		// An example may show only the title, or break off after a sentence.
		start := strings.TrimSuffix(sentence, " …")
		isQuoted := func(summary string) bool { return strings.HasPrefix(summary, start) }
		if !slices.ContainsFunc(slices.Collect(maps.Keys(said)), isQuoted) {
			t.Errorf("%s quotes what no finding says: %s", file, sentence)
		}
	}
}
