package notify

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"netchecker/mesh/diagnose"
)

// handover is how long after a change a server that does not lead still expects to tell of it: the leader may have
// stopped before it could, and it takes a while until another one leads.
const handover = 30 * time.Second

// event is the body of a request to the webhook; api/openapi.yaml describes it.
type event struct {
	// Event is "opened", "changed" when more became known, or "closed".
	Event string `json:"event"`
	// Key is the finding's.
	Key     string            `json:"key"`
	Finding *diagnose.Finding `json:"finding"`
	// NetworkName is left out for the primary mesh.
	NetworkName string `json:"network_name,omitempty"`
}

// events is the protocol of the webhook: every request has one event.
type events struct {
	cfg     *Config
	current *entry // that of the last request
	paces   paces
}

// next tells of the news that have waited longest.
func (v *events) next(b book, now time.Time) (message, error) {
	if !v.cfg.leads() {
		follow(b, now)
		return nil, nil
	}
	v.current = nil
	for _, e := range b {
		isFirst := v.current == nil || e.changed.Before(v.current.changed)
		if e.isNews() && isFirst && v.paces.allow(e.Key, now) {
			v.current = e
		}
	}
	if v.current == nil {
		return nil, nil
	}
	v.current.isKnown = true // even if no answer comes
	request, err := v.request(v.current, now)
	return post(request), err
}

func (v *events) settle(b book, now time.Time) {
	v.paces.note(v.current.Key, now)
	finish(b, v.current)
}

// follow assumes that another server tells the receiver.
func follow(b book, now time.Time) {
	for _, e := range b {
		e.isKnown = true
		if now.Sub(e.changed) > handover {
			finish(b, e)
		}
	}
}

// finish notes that the receiver has all news of a finding.
func finish(b book, e *entry) {
	if e.told = e.changed; e.ClosedAt != nil {
		delete(b, e.Key)
	}
}

// request makes the request that tells of one finding, signed as the Standard Webhooks specification has it.
func (v *events) request(e *entry, now time.Time) (*http.Request, error) {
	body, err := json.Marshal(event{Event: e.event(), Key: e.Key, Finding: &e.Finding, NetworkName: v.cfg.NetworkName})
	if err != nil {
		return nil, err
	}
	secret, err := v.cfg.Secret()
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequest(http.MethodPost, v.cfg.Webhook.String(), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	id, timestamp := fmt.Sprintf("%s-%d", e.Key, e.changed.UnixMilli()), strconv.FormatInt(now.Unix(), 10)
	mac := hmac.New(sha256.New, secret)
	fmt.Fprintf(mac, "%s.%s.%s", id, timestamp, body)
	request.Header.Set("webhook-id", id)
	request.Header.Set("webhook-timestamp", timestamp)
	request.Header.Set("webhook-signature", "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	return request, nil
}
