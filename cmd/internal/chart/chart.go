// Package chart renders the embedded Helm chart without linking Helm. It offers the templates only what this chart
// uses, and test/deploy compares the result with Helm's.
package chart

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"text/template"

	sprig "github.com/go-task/slim-sprig/v3"
	"sigs.k8s.io/yaml"

	"netchecker/deploy/helm"
)

const root = "netchecker"

// Values overrides the chart's values.yaml. A nested table is a Values too.
type Values = map[string]any

// Release describes one installation.
type Release struct {
	Namespace string
	// Manager is the value of the label app.kubernetes.io/managed-by.
	Manager string
	// APIs are the cluster's API versions, such as apps/v1.
	APIs   []string
	Values Values
}

// Render returns the manifests of a first installation as a YAML stream, without the hooks of helm test.
func Render(r Release) ([]byte, error) {
	var values Values
	var metadata struct{ Name, Version, AppVersion string }
	if err := readYAML("values.yaml", &values); err != nil {
		return nil, err
	}
	if err := readYAML("Chart.yaml", &metadata); err != nil {
		return nil, err
	}
	merge(values, r.Values)
	scope := Values{
		"Values": values, "Chart": metadata, "Files": files{},
		"Release":      Values{"Name": root, "Namespace": r.Namespace, "Service": r.Manager},
		"Capabilities": Values{"APIVersions": apiVersions(r.APIs)},
	}
	t := template.New(root).Option("missingkey=zero")
	t.Funcs(sprig.TxtFuncMap()).Funcs(helmFuncs(t))
	if _, err := t.ParseFS(helm.Files, root+"/templates/*.tpl", root+"/templates/*.yaml"); err != nil {
		return nil, fmt.Errorf("chart: %w", err)
	}
	names, err := fs.Glob(helm.Files, root+"/templates/*.yaml")
	if err != nil {
		return nil, fmt.Errorf("chart: %w", err)
	}
	var stream strings.Builder
	for _, name := range names {
		stream.WriteString("\n---\n")
		if err := t.ExecuteTemplate(&stream, path.Base(name), scope); err != nil {
			return nil, fmt.Errorf("chart: %w", err)
		}
	}
	return []byte(strings.ReplaceAll(stream.String(), "<no value>", "")), nil
}

func readYAML[T any](name string, into *T) error {
	text, err := helm.Files.ReadFile(path.Join(root, name))
	if err == nil {
		err = yaml.Unmarshal(text, into)
	}
	if err != nil {
		return fmt.Errorf("chart: %s: %w", name, err)
	}
	return nil
}

func merge(base, overrides Values) {
	for key, value := range overrides {
		inner, isTable := value.(Values)
		if old, wasTable := base[key].(Values); isTable && wasTable {
			merge(old, inner)
		} else {
			base[key] = value
		}
	}
}

// helmFuncs returns the functions that Helm has and slim-sprig lacks.
func helmFuncs(t *template.Template) template.FuncMap {
	return template.FuncMap{
		"include": func(name string, scope any) (string, error) {
			var out strings.Builder
			err := t.ExecuteTemplate(&out, name, scope)
			return out.String(), err
		},
		"toYaml": func(value any) (string, error) {
			text, err := yaml.Marshal(value)
			return strings.TrimSuffix(string(text), "\n"), err
		},
		"lookup": func(_, _, _, _ string) Values { return nil }, // a first installation has no objects yet
		"randBytes": func(n int) string {
			key := make([]byte, n)
			rand.Read(key)
			return base64.StdEncoding.EncodeToString(key)
		},
	}
}

type apiVersions []string

// Has implements .Capabilities.APIVersions.Has.
func (a apiVersions) Has(version string) bool { return slices.Contains(a, version) }

type files struct{}

// Get implements .Files.Get.
func (files) Get(name string) (string, error) {
	text, err := helm.Files.ReadFile(path.Join(root, name))
	return string(text), err
}
