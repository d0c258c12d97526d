package oracle

import "slices"

// Gray is the truth about a damage that hits a known share of the packets at exactly its nodes. Its paths may all stay
// ok, and it must have a finding all the same.
type Gray struct {
	// Kind is that of its finding.
	Kind string
	// Measure is zero if no packet is harmed. A direction or number that is zero is not judged.
	Measure Measure
	// SmallShare is the share of small packets that a loss of large ones hits too. Stating only that is true, but does
	// not name the damage.
	SmallShare float64
}

// measureOf returns the truth about the traffic that a claim is about.
func (g *Gray) measureOf(traffic string) Measure {
	m := g.Measure
	if traffic == "packets" && g.SmallShare > 0 {
		m.Traffic, m.Share = traffic, g.SmallShare
	}
	return m
}

// Measure is what happens to a share of the packets, by the names of the API.
type Measure struct {
	Effect        string  `json:"effect"`
	Traffic       string  `json:"traffic"`
	Direction     string  `json:"direction"`
	Share         float64 `json:"share"`
	Seconds       float64 `json:"seconds"`
	PeriodSeconds float64 `json:"period_seconds"`
}

// tolerance is the factor by which a stated number may differ from the true one.
const tolerance = 2

// contradiction names the part of a stated measure that is false; "" if none is. What it leaves out is not false.
func (truth Measure) contradiction(stated Measure) string {
	differ := func(a, b float64) bool { return a != 0 && b != 0 && (a > tolerance*b || b > tolerance*a) }
	switch {
	case stated.Effect != truth.Effect:
		return "effect"
	case stated.Traffic != truth.Traffic:
		return "traffic"
	case stated.Direction != "" && truth.Direction != "" && stated.Direction != truth.Direction:
		return "direction"
	case differ(stated.Share, truth.Share):
		return "share"
	case differ(stated.Seconds, truth.Seconds):
		return "length"
	case differ(stated.PeriodSeconds, truth.PeriodSeconds):
		return "period"
	}
	return ""
}

// isStatedBy reports whether a claim has all parts of the measure right. A few corrupt packets suffice for a finding
// but not for a share.
func (truth Measure) isStatedBy(c Claim) bool {
	m := c.Measure
	switch {
	case m == nil || truth.contradiction(*m) != "":
		return false
	case truth.Direction != "" && m.Direction == "":
		return false
	case truth.Share != 0 && m.Share == 0 && truth.Effect != "corrupt":
		return false
	}
	return (truth.Seconds == 0 || m.Seconds != 0) && (truth.PeriodSeconds == 0 || m.PeriodSeconds != 0)
}

// isNamedBy reports whether a finding has the kind and the measure.
func (g *Gray) isNamedBy(f *Finding) bool {
	return f.Kind == g.Kind && (g.Measure == Measure{} || slices.ContainsFunc(f.Claims, g.Measure.isStatedBy))
}

func (t *Trial) hasGray() bool {
	return slices.ContainsFunc(t.Damage, func(d Damage) bool { return d.Gray != nil })
}

// isExactlyAt reports whether a finding names all nodes of a damage and no others.
func (t *Trial) isExactlyAt(d *Damage, f *Finding) bool {
	if f.Location.Scope == "cluster" {
		return len(d.Nodes) == len(t.Nodes)
	}
	return slices.Equal(slices.Sorted(slices.Values(f.Location.Nodes)), slices.Sorted(slices.Values(d.Nodes)))
}

// gray: beside gray damage, a finding has the place of a damage, and if that is gray, its kind and its measure.
func (t *Trial) gray(f *Finding, report reporter) {
	if !t.hasGray() {
		return
	}
	at := slices.IndexFunc(t.Damage, func(d Damage) bool { return t.locates(&d, f) })
	if at < 0 {
		report("place", "blames %s %v, culprit %q", f.Location.Scope, f.Location.Nodes, f.Location.Culprit)
		return
	}
	truth := t.Damage[at].Gray
	if truth == nil {
		return
	}
	// It takes time to see that the lost packets belong to the same flows.
	isCoarser := f.Kind == "partial_loss" && truth.Kind == "flow_blackhole"
	if f.Kind != truth.Kind && !isCoarser {
		report("kind", "is not what happens")
	}
	for _, c := range f.Claims {
		if c.Measure == nil {
			continue
		}
		want := truth.measureOf(c.Measure.Traffic)
		part := want.contradiction(*c.Measure)
		isFading := t.IsRepaired && part == "share" && c.Measure.Share < want.Share
		if part != "" && !isFading {
			report("measure", "states a wrong %s: %+v for %+v", part, *c.Measure, want)
		}
	}
}

// steadyGray: a gray damage has one finding, which stays open until the repair and does not return after it.
func (t *Trial) steadyGray(before []Finding) {
	if t.grayFindings == nil {
		t.grayFindings = map[int]Finding{}
	}
	for i := range t.Damage {
		d := &t.Damage[i]
		if d.Gray == nil {
			continue
		}
		isFirst := func(f Finding) bool { return f.ID == t.grayFindings[i].ID }
		for _, f := range t.open {
			switch _, hasOne := t.grayFindings[i]; {
			case !t.locates(d, &f):
			case !hasOne:
				t.grayFindings[i] = f
			case !isFirst(f) || !slices.ContainsFunc(before, isFirst):
				t.reporter(&f)("steady", "opens a second time for one damage")
			}
		}
		if first, hasOne := t.grayFindings[i]; hasOne && !t.IsRepaired && !slices.ContainsFunc(t.open, isFirst) {
			t.reporter(&first)("steady", "closed while the damage lasted")
		}
	}
}
