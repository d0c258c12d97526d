package tree

import (
	"go/ast"
	"regexp"
	"slices"
	"strings"
)

// metaphors are words that readers of earlier versions had to guess at. A name should say what is missing or counted.
var metaphors = []string{"deaf", "mute", "muted", "dumb", "shade", "barer", "desert"}

// wordOfName finds the words of a name in camel case.
var wordOfName = regexp.MustCompile(`[A-Z]?[a-z]+`)

func plainNames(t *Tree) (bad []Violation) {
	isMetaphor := func(word string) bool { return slices.Contains(metaphors, strings.ToLower(word)) }
	for _, f := range t.Go {
		if f.Test {
			continue
		}
		ast.Inspect(f.AST, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.Ident:
				if slices.ContainsFunc(wordOfName.FindAllString(n.Name, -1), isMetaphor) {
					bad = append(bad, f.at(n.Pos(), n.Name+" is a metaphor: use the field's word"))
				}
			case *ast.FuncDecl:
				if n.Name.Name == "take" && n.Type.Results == nil {
					bad = append(bad, f.at(n.Pos(), "take returns nothing: call it accept, adopt, record or merge"))
				}
			}
			return true
		})
	}
	return bad
}
