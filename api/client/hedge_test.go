package client

import (
	"net/http"
	"testing"
	"time"
)

func TestPatienceEndsWithTheFirstPromptAnswer(t *testing.T) {
	for _, tt := range []struct {
		name   string
		status int
		took   time.Duration
		want   time.Duration
	}{
		{"the server was held up", http.StatusOK, 5 * time.Millisecond, hedgeAfter},
		{"it is a little less slow", http.StatusOK, 200 * time.Millisecond, mostPatience},
		{"it refuses at once", http.StatusServiceUnavailable, time.Millisecond, mostPatience},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := New(Config{})
			c.learn("server", func(s *server) { s.took = 4 * time.Second })
			c.worked("server", &attempt{took: tt.took, answer: &answer{status: tt.status}}, false)
			if got := c.patience("server"); got != tt.want {
				t.Errorf("waits %v, want %v", got, tt.want)
			}
		})
	}
}
