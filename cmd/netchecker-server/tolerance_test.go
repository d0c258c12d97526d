package main

import (
	"fmt"
	"strings"
	"testing"
)

func TestParseTolerance_ReadsZones(t *testing.T) {
	for text, want := range map[string]string{
		"0,5 %":                 "{map[] 0.005} <nil>",
		"edge=1%":               "{map[edge:0.01] 0} <nil>",
		"0,5%,1=1,5%, b = 2 %,": "{map[1:0.015 b:0.02] 0.005} <nil>",
		"edge=1%,2%":            "{map[edge:0.01] 0.02} <nil>",
		"":                      "want a percentage",
		"1%,2%":                 "want ZONE=PERCENTAGE",
		"edge=1":                `zone "edge": want a percentage`,
		"edge=6%":               `zone "edge": want 0.05% to 5%`,
		"a=1%,a=2%":             "listed twice",
		"a,b=1%":                "want one zone",
		"a=1%;b=1%":             "commas between entries",
		"=1%":                   "want one zone",
	} {
		if got := fmt.Sprint(parseTolerance(text)); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}
