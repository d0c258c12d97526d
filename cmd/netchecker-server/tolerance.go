package main

import (
	"errors"
	"fmt"
	"strings"

	"netchecker/internal/parse"
	"netchecker/probe"
)

// maxToleratedZones bounds the list, which every answer to an agent carries.
const maxToleratedZones = 32

// parseTolerance reads a list such as "0.1%,edge=2%". Entries end at their percent sign, since a comma may also be a
// decimal mark.
func parseTolerance(text string) (t probe.Tolerance, err error) {
	for i, entry := range strings.SplitAfter(text, "%") {
		if i > 0 {
			entry = parse.Trim(strings.TrimPrefix(parse.Trim(entry), ","))
			if entry == "" {
				continue
			}
		}
		zone, share, hasZone := strings.Cut(entry, "=")
		switch {
		case hasZone:
			err = addZone(&t, parse.Trim(zone), share)
		case t.Loss > 0:
			err = fmt.Errorf("%q: want ZONE=PERCENTAGE, since there is a percentage for all other nodes", entry)
		default:
			t.Loss, err = toleratedLoss(entry)
		}
		if err != nil {
			return probe.Tolerance{}, err
		}
	}
	return t, nil
}

func addZone(t *probe.Tolerance, zone, text string) error {
	share, err := toleratedLoss(text)
	switch {
	case zone == "" || strings.ContainsAny(zone, ",; "):
		return errors.New("want one zone before each =, and commas between entries, as in 0.1%,edge=2%")
	case err != nil:
		return fmt.Errorf("zone %q: %w", zone, err)
	case t.Zones[zone] > 0:
		return fmt.Errorf("zone %q is listed twice", zone)
	case len(t.Zones) == maxToleratedZones:
		return fmt.Errorf("want at most %d zones", maxToleratedZones)
	}
	if t.Zones == nil {
		t.Zones = map[string]float64{}
	}
	t.Zones[zone] = share
	return nil
}

func toleratedLoss(text string) (float64, error) {
	share, err := parse.Percent(text)
	if err == nil && (share < probe.DefaultToleratedLoss || share > probe.MaxToleratedLoss) {
		return 0, fmt.Errorf("want %v%% to %v%%", 100*probe.DefaultToleratedLoss, 100*probe.MaxToleratedLoss)
	}
	return share, err
}
