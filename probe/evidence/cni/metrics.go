package cni

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strings"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"netchecker/probe/evidence"
)

// dropMetric has a series for each reason and direction that has occurred (pkg/maps/metricsmap/metricsmap.go).
const dropMetric = "cilium_drop_count_total"

// maxMetricsBytes bounds what is read up to the end of dropMetric, and maxDropBytes the lines of that metric.
const maxMetricsBytes, maxDropBytes = 2 << 20, 32 << 10

// totals are the values of the drop counters at one moment.
type totals map[evidence.DropReason]uint64

func scrape(ctx context.Context, at netip.AddrPort) (totals, error) {
	response, err := get(ctx, at, "/metrics", http.Header{})
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("status %d", response.StatusCode)
	}
	lines, err := dropLines(http.MaxBytesReader(nil, response.Body, maxMetricsBytes))
	if err != nil {
		return nil, err
	}
	return parseDrops(lines)
}

// dropLines returns the lines of dropMetric, so that thousands of others need not be parsed. They are adjacent.
func dropLines(r io.Reader) (lines []byte, err error) {
	scanner := bufio.NewScanner(r)
	for scanner.Scan() {
		if bytes.HasPrefix(scanner.Bytes(), []byte(dropMetric+"{")) {
			lines = append(append(lines, scanner.Bytes()...), '\n')
		} else if lines != nil {
			break
		}
		if len(lines) > maxDropBytes {
			return nil, errors.New("too many drop counters")
		}
	}
	if scanner.Err() == nil && lines == nil {
		return nil, errors.New("no drop counters")
	}
	return lines, scanner.Err()
}

// parseDrops leaves out the series whose labels or value are not plausible.
func parseDrops(lines []byte) (totals, error) {
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(lines))
	if err != nil {
		return nil, err
	}
	all := totals{}
	for _, series := range families[dropMetric].GetMetric() {
		var key evidence.DropReason
		for _, label := range series.GetLabel() {
			switch label.GetName() {
			case "reason":
				key.Reason = label.GetValue()
			case "direction":
				key.Direction = strings.ToLower(label.GetValue())
			}
		}
		value := series.GetUntyped().GetValue()
		isCount := value >= 0 && value < 1<<53
		if isCount && evidence.IsCNIText(key.Reason) && evidence.IsCNIText(key.Direction) {
			all[key] += uint64(value)
		}
	}
	return all, nil
}
