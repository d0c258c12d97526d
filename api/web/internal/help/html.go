package help

import (
	"bytes"
	_ "embed"
	"html/template"
	"regexp"
)

//go:embed help.html
var layout string

var backquoted = regexp.MustCompile("`([^`]*)`")

// HTML returns the help page. Each entry is complete, since an alert links to just one.
func HTML() ([]byte, error) {
	list, err := entries()
	if err != nil {
		return nil, err
	}
	page, err := template.New("help").Funcs(template.FuncMap{"prose": prose, "steps": stepsText}).Parse(layout)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	err = page.Execute(&out, struct {
		Title, Introduction string
		Entries             []entry
	}{title, introduction, list})
	return out.Bytes(), err
}

// prose escapes text, and marks up what is in backquotes as code.
func prose(text string) template.HTML {
	return template.HTML(backquoted.ReplaceAllString(template.HTMLEscapeString(text), "<code>$1</code>"))
}
