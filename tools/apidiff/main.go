// Command apidiff prints the incompatible changes to Go packages between two source trees, one per line.
//
//	apidiff OLD_DIR NEW_DIR PACKAGE...
//
// It differs from the command in golang.org/x/exp in three ways. It reads export data from the build cache instead of
// type-checking all dependencies, it lets limits and counts change, and it lets internal packages move.
package main

import (
	"errors"
	"fmt"
	"go/types"
	"log"
	"os"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) < 4 {
		log.Fatal("usage: apidiff OLD_DIR NEW_DIR PACKAGE...")
	}
	lines, err := incompatible(os.Args[1], os.Args[2], os.Args[3:])
	if err != nil {
		log.Fatal(err)
	}
	for _, line := range lines {
		fmt.Println(line)
	}
}

func incompatible(oldDir, newDir string, patterns []string) (lines []string, err error) {
	before, err := load(oldDir, patterns)
	if err != nil {
		return nil, err
	}
	after, err := load(newDir, patterns)
	if err != nil {
		return nil, err
	}
	for path, old := range before {
		if after[path] == nil {
			lines = append(lines, path+": removed")
			continue
		}
		for _, change := range apidiff.Changes(old, after[path]).Changes {
			if change.Compatible || changesOnlyANumber(old, change.Message) || movesOnlyInternalTypes(change.Message) {
				continue
			}
			lines = append(lines, path+"."+change.Message)
		}
	}
	slices.Sort(lines)
	return lines, nil
}

func load(dir string, patterns []string) (map[string]*types.Package, error) {
	loaded, err := packages.Load(&packages.Config{Dir: dir, Mode: packages.NeedName | packages.NeedTypes}, patterns...)
	if err != nil {
		return nil, err
	}
	byPath := map[string]*types.Package{}
	for _, p := range loaded {
		for _, problem := range p.Errors {
			err = errors.Join(err, problem)
		}
		byPath[p.PkgPath] = p.Types
	}
	return byPath, err
}

var arrayLength = regexp.MustCompile(`\[\d+\]`)

// changesOnlyANumber reports whether a change is to the value of a limit or count, or to the length of an array. Adding
// a value to an enumeration changes both. The values of the enumerations themselves must stay.
func changesOnlyANumber(old *types.Package, message string) bool {
	name, change, _ := strings.Cut(message, ": ")
	if constant := old.Scope().Lookup(name); constant != nil && strings.HasPrefix(change, "value changed") {
		if named, ok := constant.Type().(*types.Named); ok {
			return named.String() == "time.Duration"
		}
		return constant.Type().Underlying().(*types.Basic).Info()&types.IsNumeric != 0
	}
	from, to, _ := strings.Cut(strings.TrimPrefix(change, "changed from "), " to ")
	return from != to && arrayLength.ReplaceAllString(from, "[N]") == arrayLength.ReplaceAllString(to, "[N]")
}

// importPath matches the directories in front of a package's name in a qualified type.
var importPath = regexp.MustCompile(`([\w.-]+/)+`)

// movesOnlyInternalTypes reports whether a changed type differs only in the directories of packages that were internal.
// Other modules could not import those, so their source does not name the old directory.
func movesOnlyInternalTypes(message string) bool {
	_, change, _ := strings.Cut(message, ": changed from ")
	from, to, isChange := strings.Cut(change, " to ")
	if !isChange || importPath.ReplaceAllString(from, "/") != importPath.ReplaceAllString(to, "/") {
		return false
	}
	before, after := importPath.FindAllString(from, -1), importPath.FindAllString(to, -1)
	for i := range before {
		if before[i] != after[i] && !strings.Contains(before[i], "/internal/") {
			return false
		}
	}
	return from != to
}
