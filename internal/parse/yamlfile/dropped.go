package yamlfile

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Source is a YAML text by line and column.
type Source [][]rune

var (
	lineBreak = regexp.MustCompile("\r\n|[\r\n\u0085\u2028\u2029]")
	bareTag   = regexp.MustCompile(`^(&\S+\s+)?!(\s|$)`)

	standardTags = []string{"!!str", "!!int", "!!float", "!!bool", "!!timestamp", "!!null", "!!seq", "!!map", "!!merge"}
	nulls        = []string{"", "~", "null", "Null", "NULL"}
)

// NewSource splits a text into lines as the YAML library does.
func NewSource(text []byte) (s Source) {
	for _, line := range lineBreak.Split(strings.TrimPrefix(string(text), "\ufeff"), -1) {
		s = append(s, []rune(line))
	}
	return s
}

// CheckNothingDropped returns an error if decoding a node of this source would silently lose text. For example, YAML
// reads the selector "!spot, pool=a" without its quotes as a tag and "pool=a".
func (s Source) CheckNothingDropped(n *yaml.Node) error {
	switch {
	case n.Style&yaml.TaggedStyle != 0 && !slices.Contains(standardTags, n.Tag):
		return dropped(n, n.Tag)
	case s.hasBareTag(n):
		return dropped(n, "!")
	case n.Tag == "!!null" && (len(n.Content) > 0 || !slices.Contains(nulls, n.Value)):
		return dropped(n, n.Value)
	}
	for i, child := range n.Content {
		isKey := n.Kind == yaml.MappingNode && i%2 == 0
		if isKey && child.ShortTag() == "!!null" {
			return dropped(child, child.Value)
		}
		if err := s.CheckNothingDropped(child); err != nil {
			return err
		}
	}
	return nil
}

// checkDocuments applies CheckNothingDropped to a whole text. It leaves errors of syntax to the decoding.
func checkDocuments(text []byte) error {
	source, decoder := NewSource(text), yaml.NewDecoder(bytes.NewReader(text))
	for {
		var document yaml.Node
		if decoder.Decode(&document) != nil {
			return nil
		}
		if err := source.CheckNothingDropped(&document); err != nil {
			return err
		}
	}
}

// hasBareTag reports whether a node begins with a lone "!", of which the library keeps no trace.
func (s Source) hasBareTag(n *yaml.Node) bool {
	if n.Line < 1 || n.Line > len(s) || n.Column > len(s[n.Line-1]) {
		return false
	}
	const longestPrefix = 128 // JSON may be one long line
	rest := s[n.Line-1][n.Column-1:]
	return bareTag.MatchString(string(rest[:min(len(rest), longestPrefix)]))
}

func dropped(n *yaml.Node, text string) error {
	return fmt.Errorf("line %d: YAML would drop %.40q: put the whole text in quotes", n.Line, text)
}
