package main

import (
	"context"
	"encoding/csv"
	"fmt"
	"io"
	"net/url"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/mattn/go-isatty"
	"github.com/spf13/cobra"

	"netchecker/api/show"
	"netchecker/cmd/cli"
	"netchecker/internal/parse"
)

// The forms of output.
const (
	formTable = "table"
	formWide  = "wide"
	formJSON  = "json"
	formCSV   = "csv"
)

var forms = []string{formTable, formWide, formJSON, formCSV}

// output is where and how a command prints.
type output struct {
	w      io.Writer
	form   string
	colour bool
	now    func() time.Time
}

// flags gives a command the flag that says in which form.
func (o *output) flags(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&o.form, "output", "o", formTable, "`form`: "+strings.Join(forms, ", "))
	complete := cobra.FixedCompletions(forms, cobra.ShellCompDirectiveNoFileComp)
	_ = cmd.RegisterFlagCompletionFunc("output", complete) // the flag is there
}

func (o *output) check() error {
	form, err := parse.Choice(o.form, forms...)
	if err != nil {
		return cli.Usagef("-o %q: %w", o.form, err)
	}
	o.form = form
	return nil
}

// terminal reports whether somebody looks at w.
func terminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && isatty.IsTerminal(f.Fd()) && enableEscapes(f)
}

// table is rows under a header, printed as the form asks. Columns after plain are for -o wide and csv.
type table struct {
	header []string
	plain  int
	rows   [][]string
}

// print writes the table; nothing names what there is none of.
func (t *table) print(o *output, nothing string) error {
	if o.form == formCSV {
		w := csv.NewWriter(o.w)
		w.Write(t.header) // Error says it
		for _, row := range t.rows {
			w.Write(withoutFormulas(row))
		}
		w.Flush()
		return w.Error()
	}
	if len(t.rows) == 0 {
		_, err := fmt.Fprintln(o.w, nothing)
		return err
	}
	n := t.plain
	if o.form == formWide {
		n = len(t.header)
	}
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	for _, row := range append([][]string{t.header}, t.rows...) {
		fmt.Fprintln(w, strings.Join(row[:n], "\t"))
	}
	if err := w.Flush(); err != nil {
		return err
	}
	for i, line := range strings.Split(strings.TrimRight(text.String(), "\n"), "\n") {
		line = strings.TrimRight(line, " ")
		if i == 0 {
			line = strings.ToUpper(line)
		}
		if _, err := fmt.Fprintln(o.w, o.paint(line)); err != nil {
			return err
		}
	}
	return nil
}

// withoutFormulas puts an apostrophe before the cells that a spreadsheet would evaluate. A lone dash means no value.
func withoutFormulas(row []string) []string {
	row = slices.Clone(row)
	for i, cell := range row {
		if text := strings.TrimSpace(cell); text != "" && text != "-" && strings.ContainsAny(text[:1], "=+-@") {
			row[i] = "'" + cell
		}
	}
	return row
}

// colours are those of states and severities.
var colours = map[string]string{
	"failing": "31", "critical": "31",
	"degraded": "33", "warning": "33", show.Marked: "33",
	"unknown": "35",
	"ok":      "32",
}

// paint colours the first word of a line that is a state.
func (o *output) paint(line string) string {
	if !o.colour {
		return line
	}
	endsWord := func(r rune) bool { return strings.ContainsRune(" :.,", r) }
	for _, word := range strings.FieldsFunc(line, endsWord) {
		if c, known := colours[strings.ToLower(word)]; known {
			at := strings.Index(line, word)
			return line[:at] + "\x1b[" + c + "m" + word + "\x1b[0m" + line[at+len(word):]
		}
	}
	return line
}

// clean keeps what comes from the cluster from steering the terminal.
func clean(s string) string { return strings.Map(seen, s) }

// moment writes a time in UTC, like the server; "-" for none.
func moment(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.UTC().Format(time.DateTime + "Z")
}

// moment writes a time in a table; in csv, which programs read, as the server does.
func (o *output) moment(t time.Time) string {
	if o.form == formCSV {
		return show.CSVTime(t)
	}
	return moment(t)
}

// share writes a share of loss in percent; "-" when nobody knows.
func share(v *float64) string {
	if v == nil {
		return "-"
	}
	return fmt.Sprintf("%.3g%%", *v*100)
}

// queryOf makes a query of pairs of names and values, without those that are empty.
func queryOf(pairs ...string) url.Values {
	query := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			query.Set(pairs[i], pairs[i+1])
		}
	}
	return query
}

// raw copies an answer as it comes.
func raw(ctx context.Context, s *asker, o *output, path string, query url.Values) error {
	return s.get(ctx, path, query, o.w)
}
