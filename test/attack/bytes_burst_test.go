//go:build load

package attack

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"netchecker/api/client"
	"netchecker/api/wire"
)

// TestBurst_TenThousandAgentsAreServed is the worst restart for the limits on unfinished requests: all agents connect
// at once, from one address that the server does not know yet.
func TestBurst_TenThousandAgentsAreServed(t *testing.T) {
	for _, scheme := range []string{"http", "https"} {
		t.Run(scheme, func(t *testing.T) {
			cfg := client.Config{Keys: wire.NewKeys([]byte(secret)), Boot: uint64(time.Now().UnixNano())}
			_, cfg.Private, _ = ed25519.GenerateKey(nil)
			if scheme == "https" {
				t.Setenv(tlsEnv, writeWebConfig(t))
				cfg.TLS = func() (*tls.Config, error) { return unverified, nil }
			}
			s := startServer(t, "secret")
			ctx, cancel := context.WithTimeout(t.Context(), 5*patience)
			defer cancel()
			var agents sync.WaitGroup
			var served, retries atomic.Int32
			began := time.Now()
			for i := range 10_000 {
				cfg.Name = fmt.Sprint("agent-", i)
				c, report := client.New(cfg), fmt.Appendf(nil, `{"report_interval":60,"podname":%q}`, cfg.Name)
				defer c.Close()
				agents.Go(func() {
					for sequence := uint64(1); ctx.Err() == nil; sequence++ {
						if _, err := c.PostReport(ctx, s.host, nil, sequence, report); err == nil {
							served.Add(1)
							return
						}
						retries.Add(1)
						time.Sleep(rand.N(15 * time.Second)) // the longest interval of updates
					}
				})
			}
			agents.Wait()
			_, most := s.resident(t)
			t.Logf("%v, %d retries, peak %d MiB", time.Since(began).Round(time.Second), retries.Load(), most>>20)
			if served.Load() != 10_000 {
				t.Errorf("%d agents were served", served.Load())
			}
		})
	}
}
