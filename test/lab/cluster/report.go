package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"netchecker/api/wire"
)

// PostReport posts a report as an agent would, and returns the server's status. Reports of one pod need rising
// sequence numbers. The agents' client would not tell 200 from 202.
func (c *Cluster) PostReport(ctx context.Context, r *wire.Report, sequence uint64) (status int, err error) {
	body, err := json.Marshal(r)
	if err != nil {
		return 0, err
	}
	var session wire.Session
	for range 2 { // the first answer names the session
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.URL()+"/api/v1/agents/"+r.PodName,
			bytes.NewReader(body))
		if err != nil {
			return 0, err
		}
		signature := wire.NewKeys([]byte(c.cfg.Secret)).SignFor(session, wire.ForReport, r.PodName, 1, sequence, body)
		req.Header.Set(wire.SignatureHeader, signature.String())
		res, err := c.http.Do(req)
		if err != nil {
			return 0, err
		}
		res.Body.Close()
		if status = res.StatusCode; status != http.StatusConflict {
			break
		}
		if session, err = wire.ParseSession(res.Header.Get(wire.SessionHeader)); err != nil {
			return status, fmt.Errorf("report of %s: %w", r.PodName, err)
		}
	}
	return status, nil
}
