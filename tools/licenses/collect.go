package main

import (
	"context"
	"errors"
	"fmt"
	"go/build"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/go-logr/logr"
	"github.com/google/go-licenses/v2/licenses"
	"k8s.io/klog/v2"
)

// component is Go or a library, with the files that must accompany it.
type component struct {
	name  string
	files []string
}

// collect returns Go, and then the libraries that the packages import for any of the targets.
func collect(ctx context.Context, targets, packages []string) ([]component, error) {
	root, err := exec.CommandContext(ctx, "go", "env", "GOROOT").Output()
	if err != nil {
		return nil, fmt.Errorf("go env GOROOT: %w", err)
	}
	// go-licenses recognises the standard library by this path, which is empty in a build with -trimpath.
	build.Default.GOROOT = strings.TrimSpace(string(root))
	standard, err := goComponent(build.Default.GOROOT)
	if err != nil {
		return nil, err
	}
	libraries, err := findLibraries(ctx, targets, packages)
	if err != nil {
		return nil, err
	}
	components := []component{standard}
	for _, license := range slices.Sorted(maps.Keys(libraries)) {
		files, err := withNotices(license)
		if err != nil {
			return nil, err
		}
		components = append(components, component{libraries[license], files})
	}
	return components, nil
}

// goComponent also looks at a vendored copy of the same text, since distributions move Go's own out of GOROOT.
func goComponent(root string) (component, error) {
	for _, name := range []string{"LICENSE", "src/vendor/golang.org/x/net/LICENSE"} {
		license := filepath.Join(root, name)
		if _, err := os.Stat(license); err == nil {
			files, err := withNotices(license)
			return component{"The Go runtime and standard library", files}, err
		}
	}
	return component{}, fmt.Errorf("%s has no LICENSE: use Go from https://go.dev/dl", root)
}

// findLibraries returns NAME@VERSION of each library by its licence file.
func findLibraries(ctx context.Context, targets, packages []string) (map[string]string, error) {
	klog.SetLogger(logr.Discard()) // go-licenses warns about each assembly file
	classifier, err := licenses.NewClassifier()
	if err != nil {
		return nil, err
	}
	names := map[string]string{}
	for _, target := range targets {
		if err := selectTarget(target); err != nil {
			return nil, err
		}
		libraries, err := licenses.Libraries(ctx, classifier, false, []string{"netchecker"}, packages...)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", target, err)
		}
		for _, library := range libraries {
			if err := checkLicenses(library); err != nil {
				return nil, err
			}
			names[library.LicenseFile] = library.Name() + "@" + library.Version()
		}
	}
	return names, nil
}

// selectTarget sets the environment, which go-licenses passes to go list.
func selectTarget(target string) error {
	system, arch, isPair := strings.Cut(target, "/")
	if !isPair {
		return fmt.Errorf("-targets %q: want OS/ARCHITECTURE, such as linux/amd64", target)
	}
	return errors.Join(os.Setenv("GOOS", system), os.Setenv("GOARCH", arch), os.Setenv("CGO_ENABLED", "0"))
}

func checkLicenses(library *licenses.Library) error {
	if len(library.Licenses) == 0 {
		return fmt.Errorf("%s has no known licence", library.Name())
	}
	for _, license := range library.Licenses {
		switch license.Type {
		case licenses.Notice, licenses.Permissive, licenses.Unencumbered, licenses.Reciprocal:
		default:
			return fmt.Errorf("%s is under %s, for which a notice is not enough", library.Name(), license.Name)
		}
	}
	return nil
}

var noticeName = regexp.MustCompile(`^(LICEN[CS]E|COPYING|NOTICE|PATENTS)`)

// withNotices returns a licence file, and the notices and further licences beside it.
func withNotices(license string) ([]string, error) {
	dir := filepath.Dir(license)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	files := []string{license}
	for _, entry := range entries {
		file := filepath.Join(dir, entry.Name())
		if file != license && !entry.IsDir() && noticeName.MatchString(entry.Name()) {
			files = append(files, file)
		}
	}
	return files, nil
}
