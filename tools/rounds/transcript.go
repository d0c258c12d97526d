package main

import (
	"encoding/json"
	"errors"
	"io"
	"log"
	"strings"
)

// transcript has the runs of each test, by the number of their tracker.
type transcript map[string]map[int]run

// run is the life of one tracker: its first round, and all that have findings.
type run []round

type round struct {
	Tracker, Number int
	// Findings has a line for each. Fields has a checksum for each field of diagnose.Finding, over all of them.
	Findings []string
	Fields   map[string]uint32
	// Seconds count from the tracker's first round. Alerts are the findings that change the verdict.
	Seconds float64
	Alerts  []alert
}

// alert has the labels that tell it from others at a receiver.
type alert struct {
	ID, Labels           string
	IsCritical, IsClosed bool
}

// read adds the recorder's lines from the output of test2json.
func (t transcript) read(events io.Reader) error {
	line := ""
	for decoder := json.NewDecoder(events); ; {
		var event struct{ Action, Package, Test, Output string }
		if err := decoder.Decode(&event); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		test := event.Package + " " + event.Test
		if event.Action == "fail" && event.Test != "" {
			log.Print("failed: ", test)
		}
		line += event.Output
		if !strings.HasSuffix(line, "\n") { // test2json splits long lines
			continue
		}
		if text, isRound := strings.CutPrefix(line, "ROUND "); isRound {
			var r round
			if err := json.Unmarshal([]byte(text), &r); err != nil {
				return err
			}
			if t[test] == nil {
				t[test] = map[int]run{}
			}
			t[test][r.Tracker] = append(t[test][r.Tracker], r)
		}
		line = ""
	}
}
