package kube

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/kubernetes/fake"
)

func TestParseTaintKeys_AcceptsWhatPeopleType(t *testing.T) {
	for text, want := range map[string]string{
		"":                                   "",
		"example.com/Setup, drain;":          "example.com/Setup drain",
		"a=true:NoSchedule b:noexecute c=":   "a b c",
		`"example.com/*,setup-*:NoSchedule"`: "example.com/* setup-*",
	} {
		if got, err := ParseTaintKeys(text); err != nil || strings.Join(got, " ") != want {
			t.Errorf("%q: got %q, %v, want %q", text, got, err, want)
		}
	}
}

func TestParseTaintKeys_ExplainsMistakes(t *testing.T) {
	for text, want := range map[string]string{
		"a,*/setup":            `"*/setup": want a taint's key`,
		"=true":                "want a taint's key",
		"setup:true":           "want one of NoSchedule",
		"*":                    "failed nodes",
		"node.kubernetes.io/*": "failed nodes",
	} {
		if _, err := ParseTaintKeys(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestExtraTaints_AddToTheBuiltInOnes(t *testing.T) {
	at := time.Unix(1_790_000_000, 0)
	c := (&Access{client: fake.NewClientset()}).Follow(slog.New(slog.DiscardHandler), DNS{})
	c.SetExtraTaints(ExtraTaints{Startup: TaintKeys{"example.com/*"}, Removal: TaintKeys{"retire"}})
	for key, want := range map[string]struct{ isStarting, isLeaving bool }{
		"example.com/cni":                {isStarting: true},
		"node.cilium.io/agent-not-ready": {isStarting: true},
		"retire":                         {isLeaving: true},
		"karpenter.sh/disrupted":         {isLeaving: true},
		"retire-later":                   {},
	} {
		_, got := c.nodes.read(taintedNode(key, at))
		if got.isStarting != want.isStarting || got.Leaving != want.isLeaving ||
			got.announced.Equal(at) != want.isLeaving {
			t.Errorf("%s: %+v", key, got)
		}
	}
}
