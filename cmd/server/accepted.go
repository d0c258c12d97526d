package server

import (
	"slices"
	"time"

	"netchecker/api"
	"netchecker/mesh"
	"netchecker/mesh/diagnose"
)

const (
	// firstMatch is how long a new server may take to find what its entries accept.
	firstMatch = time.Minute
	// announcePerAgent paces the changes of the accepted paths, since every agent gets the whole list.
	announcePerAgent = 10 * time.Millisecond
)

// acceptance publishes what the rounds of the diagnosis accept. It belongs to their goroutine.
type acceptance struct {
	s     *Server
	face  *api.Server
	began time.Time
	// announced is what agents were last sent, at announcedAt.
	announced   *mesh.PathMask
	announcedAt time.Time
	logged      []mesh.AcceptedEntry
}

func (a *acceptance) publish(accepted mesh.Acceptance, v *mesh.View) {
	a.s.matrix.SetAcceptance(accepted)
	// Meanwhile agents keep what the last server has sent.
	isStarting := len(a.s.cfg.Accepted) > 0 && v.Generated.Sub(a.began) < firstMatch
	isNews := accepted.Paths != a.announced || a.announcedAt.IsZero() && !isStarting
	if isNews && v.Generated.Sub(a.announcedAt) >= time.Duration(v.Len())*announcePerAgent {
		a.announced, a.announcedAt = accepted.Paths, v.Generated
		a.face.SetAcceptedPaths(accepted.Paths.PackFailing())
	}
	if isStarting {
		return
	}
	for i, e := range accepted.Entries {
		if e.Note != "" && (a.logged == nil || a.logged[i].Note != e.Note) {
			a.s.log.Info("entry accepts nothing", "note", e.Note)
		}
	}
	a.logged = accepted.Entries
}

// unaccepted returns the open findings that receivers are notified of.
func (d *diagnosis) unaccepted() []diagnose.Finding {
	return slices.DeleteFunc(slices.Clone(d.findings()), func(f diagnose.Finding) bool { return f.Accepted != nil })
}
