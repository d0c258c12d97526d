package main

import (
	"strings"
	"testing"
)

func TestParseZone_RejectsZonesThatAreNotForwarded(t *testing.T) {
	for _, text := range []string{"invalid", "a.Invalid.", "localhost", "cluster.local", "svc.cluster.local"} {
		if got, err := parseZone(text); err == nil {
			t.Errorf("%q: got %q, want an error", text, got)
		}
	}
}

func TestParseZone_AcceptsOnlyDomainNames(t *testing.T) {
	for text, want := range map[string]string{"": "", " Corp.Example. ": "corp.example", ".example": "example"} {
		if got, err := parseZone(text); got != want || err != nil {
			t.Errorf("%q: got %q, %v", text, got, err)
		}
	}
	for _, text := range []string{".", "a..b", "a,b", "https://a.example", "192.0.2.1", strings.Repeat("a.", 120)} {
		if got, err := parseZone(text); err == nil {
			t.Errorf("%q: got %q, want an error", text, got)
		}
	}
}
