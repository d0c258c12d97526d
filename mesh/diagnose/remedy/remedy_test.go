package remedy

import (
	"net/netip"
	"testing"

	"netchecker/mesh/diagnose/causes"
)

func TestTable_HasEachKindAndCause(t *testing.T) {
	for _, kind := range causes.Kinds() {
		if len(OfKind(kind)) == 0 {
			t.Errorf("the kind %s has no remedy", kind)
		}
	}
	for _, cause := range causes.Causes() {
		if len(OfCause(cause)) == 0 {
			t.Errorf("the cause %s has no remedy", cause)
		}
	}
}

func TestTable_SaysWhatToLookFor(t *testing.T) {
	for _, r := range All() {
		for i, s := range r.Steps {
			continuesFix := i > 0 && s.Action == causes.Fix && r.Steps[i-1].Action == causes.Fix
			if s.Text == "" && !continuesFix || s.Action == causes.Check && s.Command != "" && s.LookFor == "" {
				t.Errorf("%v%v: incomplete step %+v", r.Kinds, r.Causes, s)
			}
		}
	}
}

func TestRender_MarksWhatItCannotFillIn(t *testing.T) {
	for _, c := range []struct {
		template string
		value    Value
		want     string
		isReady  bool
	}{
		{"ip link show dev {podCIDR}", Device("a;b"), "ip link show dev 'a;b'", true},
		{"nft list {podCIDR}", Device("a;b"), "nft list <POD_CIDR>", false},
		{"a {podCIDR}", Name("--all"), "a <POD_CIDR>", false},
		{"a {podCIDR}", Number(-1), "a <POD_CIDR>", false},
		{"a {podCIDR}", Prefix(netip.MustParsePrefix("0.0.0.0/0")), "a <POD_CIDR>", false},
		{"a {podCIDR}", Each(Name("b"), Name("")), "a <POD_CIDR>", false},
	} {
		got := Instruction{Command: c.template}.render(Values{"podCIDR": c.value}, 0)
		if got.Command != c.want || got.Ready != c.isReady {
			t.Errorf("got %+v, want %q, ready %v", got, c.want, c.isReady)
		}
	}
}
