package notify

import (
	"bytes"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"netchecker/mesh/diagnose"
)

// Alertmanager forgets everything when it restarts, and takes an alert for resolved when its end has passed. These are
// the times by which Prometheus, too, repeats its alerts.
const (
	repeatEvery = time.Minute
	// lasting is how far ahead the end of an alert is while its finding is open: three repeats may get lost.
	lasting = 4 * repeatEvery
	// resolvedFor is how long a resolved alert is repeated.
	resolvedFor = 5 * time.Minute
	// maxAlertsPause caps an Alertmanager's Retry-After, so that the next repeat arrives before firing alerts expire.
	maxAlertsPause = lasting - 2*repeatEvery
)

// alert is one of Alertmanager's API v2.
type alert struct {
	Labels      map[string]string `json:"labels"`
	Annotations map[string]string `json:"annotations"`
	StartsAt    time.Time         `json:"startsAt"`
	EndsAt      time.Time         `json:"endsAt"`
}

// alerts is the protocol of Alertmanager: every request has all alerts.
type alerts struct {
	url, network string
	last         time.Time // when the last request was accepted
}

func newAlerts(alertmanager *url.URL, network string) *alerts {
	return &alerts{url: alertmanager.JoinPath("api/v2/alerts").String(), network: network}
}

func (a *alerts) next(b book, now time.Time) (message, error) {
	isDue := now.Sub(a.last) >= repeatEvery
	all := make([]alert, 0, len(b))
	for _, e := range b {
		isDue = isDue || e.isNews()
		current := a.of(e, now)
		all = append(all, current)
		// Labels identify an alert, so new labels make a new alert and the old one must end. Its end is not repeated:
		// another server may still be sending it.
		if old := e.sent; old != nil && old.EndsAt.After(now) && !maps.Equal(old.Labels, current.Labels) {
			all = append(all, alert{old.Labels, old.Annotations, old.StartsAt, now})
		}
	}
	if len(all) == 0 || !isDue {
		return nil, nil
	}
	body, err := json.Marshal(all)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequest(http.MethodPost, a.url, bytes.NewReader(body))
	return post(request), err
}

func (a *alerts) settle(b book, now time.Time) {
	a.last = now
	for key, e := range b {
		e.told, e.isKnown, e.sent = e.changed, true, new(a.of(e, now))
		if e.ClosedAt != nil && now.Sub(*e.ClosedAt) >= resolvedFor {
			delete(b, key)
		}
	}
}

// of returns the alert for a finding's current state.
func (a *alerts) of(e *entry, now time.Time) alert {
	end := now.Add(lasting)
	if e.ClosedAt != nil {
		end = *e.ClosedAt
	}
	return alert{labels(&e.Finding, a.network), annotations(&e.Finding), e.Since, end}
}

// labels are those of the alert NetCheckerFindingOpen in deploy/monitoring, so that its routes and silences apply,
// without the cause, which may become known later. They depend only on the finding's current state, so servers that
// saw different stages of a fault send the same alert.
func labels(f *diagnose.Finding, network string) map[string]string {
	node, peer := f.Location.Place()
	all := map[string]string{
		"alertname": "NetCheckerFindingOpen", "severity": string(f.Severity), "kind": string(f.Kind),
		"node": node, "peer": peer, "network": f.Location.Network, "finding": f.Key, "network_name": network,
	}
	maps.DeleteFunc(all, func(_, value string) bool { return value == "" })
	return all
}

// maxEvidence is how many facts an alert has: it is read on a phone.
const maxEvidence = 5

func annotations(f *diagnose.Finding) map[string]string {
	var facts []string
	for _, fact := range f.Evidence[:min(len(f.Evidence), maxEvidence)] {
		facts = append(facts, fact.String())
	}
	all := map[string]string{
		"summary": f.Summary, "title": f.Title, "detail": f.Detail, "remediation": f.Remediation,
		"cause": string(f.Cause), "check": f.Check, "evidence": strings.Join(facts, "\n"),
	}
	maps.DeleteFunc(all, func(_, value string) bool { return value == "" })
	return all
}
