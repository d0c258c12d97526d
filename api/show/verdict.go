package show

import (
	"encoding/json"
	"fmt"
	"io"

	"netchecker/api/verdict"
)

// verdict writes the keys of a verdict as members of an object, after a comma.
func (j *jsonBuf) verdict(v verdict.Verdict) {
	body, err := json.Marshal(v.Fields())
	if err != nil {
		panic(err) // they are plain data
	}
	j.raw(",")
	j.b = append(j.b, body[1:len(body)-1]...)
}

// textVerdict writes the findings, the verdict's summary unless that is one of them, and its notes.
func (m *Matrix) textVerdict(w io.Writer) {
	for i := range m.Findings {
		fmt.Fprintf(w, "%s\n", printable(m.Findings[i].Headline()))
	}
	if m.Verdict.Reason != verdict.ByFinding {
		fmt.Fprintf(w, "verdict %s: %s\n", m.Verdict.State, printable(m.Verdict.Summary))
	}
	for _, note := range m.Verdict.Notes {
		fmt.Fprintf(w, "note: %s\n", printable(note))
	}
	io.WriteString(w, "\n")
}
