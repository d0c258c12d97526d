package track

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"strings"
	"testing"
)

func TestWaits_AreAllInTheArchitecture(t *testing.T) {
	page, err := os.ReadFile("../../../../ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}
	file, err := parser.ParseFile(token.NewFileSet(), "timing.go", nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(file, func(n ast.Node) bool {
		if spec, isValue := n.(*ast.ValueSpec); isValue {
			for _, name := range spec.Names {
				if !strings.Contains(string(page), "`"+name.Name+"`") {
					t.Errorf("the table of waits lacks %s", name.Name)
				}
			}
		}
		_, isFunction := n.(*ast.FuncDecl)
		return !isFunction
	})
}
