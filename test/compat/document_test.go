package compat

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// lines is a set of lines of text, such as queries or the values in their answers.
type lines map[string]bool

func parseLines(text string) lines {
	all := lines{}
	for line := range strings.Lines(text) {
		all[strings.TrimSuffix(line, "\n")] = true
	}
	return all
}

func (l lines) String() string { return strings.Join(slices.Sorted(maps.Keys(l)), "\n") + "\n" }

// addDocument adds every value of a JSON document, as in: NAME .findings[0].id = "a".
func (l lines) addDocument(t *testing.T, name, text string) {
	t.Helper()
	var document yaml.Node // keeps numbers as they are written
	if err := yaml.Unmarshal([]byte(text), &document); err != nil || len(document.Content) == 0 {
		t.Fatalf("%s: want JSON: %v: %.200q", name, err, text)
	}
	l.addValues(name+" ", document.Content[0])
}

func (l lines) addValues(path string, n *yaml.Node) {
	switch n.Kind {
	case yaml.MappingNode:
		for field := range slices.Chunk(n.Content, 2) {
			l.addValues(path+"."+field[0].Value, field[1])
		}
	case yaml.SequenceNode:
		for i, item := range n.Content {
			l.addValues(path+"["+strconv.Itoa(i)+"]", item)
		}
	case yaml.ScalarNode:
		l[path+" = "+strconv.Quote(n.Value)] = true
	}
}

// wantAll fails the test unless got has every line of want.
func wantAll(t *testing.T, got, want lines) {
	t.Helper()
	if len(want) == 0 {
		t.Fatal("nothing to compare")
	}
	lost := maps.Clone(want)
	maps.DeleteFunc(lost, func(line string, _ bool) bool { return got[line] })
	if len(lost) > 0 {
		t.Errorf("%d of %d values are lost or changed:\n%s", len(lost), len(want), lost)
	}
}
