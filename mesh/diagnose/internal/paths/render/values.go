package render

import (
	"netchecker/mesh"
	"netchecker/mesh/diagnose/remedy"
)

// remedyContext returns the values that all remedies of paths can name.
func (w *writer) remedyContext() remedy.Context {
	c := w.Context(w.name(w.context.Example), w.Pattern.Stats.Family == mesh.IPv6)
	c.Values = c.Values.With(remedy.Values{
		"device": remedy.Device(w.Verdict.Args.Device), "tunnel": remedy.Device(w.context.Tunnel),
		"port": remedy.Number(w.Pattern.ProbePort()), "gossipPort": remedy.Number(w.Pattern.GossipPort()),
	})
	return c
}
