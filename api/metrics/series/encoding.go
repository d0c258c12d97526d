package metrics

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"google.golang.org/protobuf/encoding/protowire"

	"netchecker/api/metrics/series"
)

// encoder is a series.Sink that encodes each series at once, as text or as delimited protocol buffers. Both formats
// need the series of a family in one piece, so it keeps them until writeTo.
type encoder struct {
	isProto  bool
	families map[*series.Family]*encoded
	line     []byte
}

// encoded are the series of one family.
type encoded struct {
	// order has the indexes of the labels, sorted by name as in a registry.
	order  []int
	chunks [][]byte
	size   int
}

// maxChunk is how large the buffers of a family grow. To grow one buffer would copy all megabytes several times.
const maxChunk = 64 << 10

var (
	labelEscaper = strings.NewReplacer(`\`, `\\`, "\n", `\n`, `"`, `\"`)
	helpEscaper  = strings.NewReplacer(`\`, `\\`, "\n", `\n`)
)

func newEncoder(isProto bool) *encoder {
	return &encoder{isProto: isProto, families: map[*series.Family]*encoded{}}
}

// Add implements series.Sink.
func (e *encoder) Add(f *series.Family, value float64, labels ...string) {
	to := e.families[f]
	if to == nil {
		to = &encoded{chunks: [][]byte{nil}}
		for _, name := range slices.Sorted(slices.Values(f.Labels)) {
			to.order = append(to.order, slices.Index(f.Labels, name))
		}
		e.families[f] = to
	}
	if e.isProto {
		e.line = appendProto(e.line[:0], f, to.order, value, labels)
	} else {
		e.line = appendText(e.line[:0], f, to.order, value, labels)
	}
	if last := to.chunks[len(to.chunks)-1]; len(last)+len(e.line) > maxChunk {
		to.chunks = append(to.chunks, make([]byte, 0, maxChunk))
	}
	last := &to.chunks[len(to.chunks)-1]
	*last, to.size = append(*last, e.line...), to.size+len(e.line)
}

func appendText(b []byte, f *series.Family, order []int, value float64, labels []string) []byte {
	b = append(b, f.Name...)
	separator := byte('{')
	for _, i := range order {
		b = append(append(append(b, separator), f.Labels[i]...), `="`...)
		b, separator = append(append(b, labelEscaper.Replace(labels[i])...), '"'), ','
	}
	if len(order) > 0 {
		b = append(b, '}')
	}
	return append(strconv.AppendFloat(append(b, ' '), value, 'g', -1, 64), '\n')
}

// The numbers of the fields in metrics.proto of package dto.
const (
	familyName, familyHelp, familyType, familyMetric = 1, 2, 3, 4
	metricLabel, metricGauge, metricCounter          = 1, 2, 3
	labelName, labelValue                            = 1, 2
	sampleValue                                      = 1
)

// appendProto appends one element of MetricFamily.Metric.
func appendProto(b []byte, f *series.Family, order []int, value float64, labels []string) []byte {
	const sampleSize = 1 + 8 // a tag and a float64
	fieldSize := func(length int) int { return 1 + protowire.SizeBytes(length) }
	pairSize := func(i int) int { return fieldSize(len(f.Labels[i])) + fieldSize(len(labels[i])) }
	size := fieldSize(sampleSize)
	for _, i := range order {
		size += fieldSize(pairSize(i))
	}
	b = appendField(b, familyMetric, size)
	for _, i := range order {
		b = appendField(b, metricLabel, pairSize(i))
		b = appendString(appendString(b, labelName, f.Labels[i]), labelValue, labels[i])
	}
	if f.Type == prometheus.CounterValue {
		b = appendField(b, metricCounter, sampleSize)
	} else {
		b = appendField(b, metricGauge, sampleSize)
	}
	b = protowire.AppendTag(b, sampleValue, protowire.Fixed64Type)
	return protowire.AppendFixed64(b, math.Float64bits(value))
}

// appendField appends what precedes the content of a field of that size.
func appendField(b []byte, field protowire.Number, size int) []byte {
	return protowire.AppendVarint(protowire.AppendTag(b, field, protowire.BytesType), uint64(size))
}

func appendString(b []byte, field protowire.Number, s string) []byte {
	return append(appendField(b, field, len(s)), s...)
}

// head returns what precedes so many bytes of the series of a family.
func (e *encoder) head(f *series.Family, size int) []byte {
	kind := dto.MetricType_GAUGE
	if f.Type == prometheus.CounterValue {
		kind = dto.MetricType_COUNTER
	}
	if !e.isProto {
		return fmt.Appendf(nil, "# HELP %s %s\n# TYPE %[1]s %[3]s\n",
			f.Name, helpEscaper.Replace(f.Help), strings.ToLower(kind.String()))
	}
	b := appendString(appendString(nil, familyName, f.Name), familyHelp, f.Help)
	b = protowire.AppendVarint(protowire.AppendTag(b, familyType, protowire.VarintType), uint64(kind))
	return append(protowire.AppendVarint(nil, uint64(len(b)+size)), b...)
}

// writeTo writes the families in the order of their names.
func (e *encoder) writeTo(w io.Writer) error {
	byName := func(a, b *series.Family) int { return cmp.Compare(a.Name, b.Name) }
	for _, f := range slices.SortedFunc(maps.Keys(e.families), byName) {
		all := e.families[f]
		for _, chunk := range append([][]byte{e.head(f, all.size)}, all.chunks...) {
			if _, err := w.Write(chunk); err != nil {
				return err
			}
		}
	}
	return nil
}
