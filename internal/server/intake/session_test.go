package intake_test

import (
	"crypto/ed25519"
	"net/http"
	"netchecker/api/wire"
	"netchecker/internal/server/frontend"
	"netchecker/internal/server/trust"
	"netchecker/mesh"
	. "netchecker/test/support/frontendtest"
	"netchecker/test/support/model"
	"strconv"
	"strings"
	"testing"
	"time"
)

// speaker signs as an agent does.
type speaker struct {
	keys    *wire.Keys
	private ed25519.PrivateKey // nil signs with the secret alone
	session wire.Session
	boot    uint64
}

func newPrivate(t *testing.T) ed25519.PrivateKey {
	t.Helper()
	_, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	return private
}

// recording is a message as somebody on its way may keep it.
type recording struct {
	path    string
	body    []byte
	headers []string
}

func (r *recording) play(f *Server) (int, string, http.Header) {
	return f.Do(http.MethodPost, r.path, r.body, r.headers...)
}

// record signs a row without posting it.
func (s *speaker) record(c *Cluster, row *model.Row) *recording {
	body := c.Encode(row, true)
	text := s.keys.SignFor(s.session, wire.ForRow, row.Source.Name, max(s.boot, row.Source.Boot), row.Sequence,
		body).String()
	r := &recording{RowPath(row.Source), body, []string{wire.SignatureHeader, text}}
	if s.private != nil {
		r.headers = append(r.headers, wire.OwnerHeader, wire.SignOwner(s.private, wire.ForRow, row.Source.Name, text))
	}
	return r
}

// meet learns the session of a server.
func (s *speaker) meet(t *testing.T, f *Server, c *Cluster, a mesh.Agent) {
	t.Helper()
	status, body, header := s.record(c, c.Row(a, nil)).play(f)
	var err error
	if s.session, err = wire.ParseSession(header.Get(wire.SessionHeader)); err != nil || status != http.StatusConflict {
		t.Fatalf("the first message: %d %s, session %v", status, body, err)
	}
}

// TestNothingRecordedIsTakenByAServerThatRestarted plays rows of a dead agent at a server that has forgotten it.
func TestNothingRecordedIsTakenByAServerThatRestarted(t *testing.T) {
	keys := wire.NewKeys(secret)
	strict := func(c *frontend.Config) {
		c.Auth, c.Keys, c.MeshKeys = trust.AuthSecret, keys, keys
	}
	first, c := Serve(t, strict), NewCluster(t, 2)
	a := c.Agents[0]
	agent := &speaker{keys: keys, private: newPrivate(t)}
	agent.meet(t, first, c, a)
	var tape []*recording
	for range 8 {
		r := agent.record(c, c.Row(a, nil))
		if status, body, _ := r.play(first); status != http.StatusOK {
			t.Fatalf("a row: %d %s", status, body)
		}
		tape = append(tape, r)
	}
	for range 8 { // without a session
		row := c.Row(a, nil)
		body := c.Encode(row, true)
		text := keys.Sign(wire.ForRow, a.Name, a.Boot, row.Sequence, body).String()
		tape = append(tape, &recording{RowPath(a), body, []string{wire.SignatureHeader, text}})
	}

	second := Serve(t, strict)
	for _, r := range tape {
		if status, body, _ := r.play(second); status == http.StatusOK {
			t.Errorf("a recording is taken: %s", body)
		}
	}
	in := second.Frontend.Intake.Rows()
	if in.Accepted != 0 || in.Refused[wire.WrongSession] != 8 || in.Refused[wire.OldVersion] != 8 {
		t.Errorf("counted %+v", in)
	}
	if v := second.Frontend.Views.View(); len(v.Agents()) != 0 {
		t.Errorf("%+v report", v.Agents())
	}
	if !strings.Contains(second.Log.String(), "rejected authenticated message") {
		t.Error("nothing is logged")
	}

	// The living agent has restarted as well, and is not locked out by what was played.
	again := &speaker{keys: keys, private: newPrivate(t), boot: a.Boot + 5}
	again.meet(t, second, c, a)
	for range 3 {
		for _, r := range tape {
			r.play(second)
		}
		if status, body, _ := again.record(c, c.Row(a, nil)).play(second); status != http.StatusOK {
			t.Errorf("the living agent: %d %s", status, body)
		}
	}
}

// TestARowHeldBackOnItsWayIsWorthless has somebody on the way keep an agent's last rows, which the server has never
// seen. Delivered one by one after its end, they showed the agent alive.
func TestARowHeldBackOnItsWayIsWorthless(t *testing.T) {
	f, c, keys := serveSecret(t, secret), NewCluster(t, 2), wire.NewKeys(secret)
	a := c.Agents[0]
	agent := &speaker{keys: keys, private: newPrivate(t)}
	agent.meet(t, f, c, a)
	for range 100 { // whoever hears answers is never refused
		f.Pass(15 * time.Second)
		status, body, header := agent.record(c, c.Row(a, nil)).play(f)
		if status != http.StatusOK {
			t.Fatalf("a row in time: %d %s", status, body)
		}
		agent.session, _ = wire.ParseSession(header.Get(wire.SessionHeader))
	}
	held := []*recording{agent.record(c, c.Row(a, nil)), agent.record(c, c.Row(a, nil)), agent.record(c, c.Row(a, nil))}
	f.Pass(20 * time.Second)
	if status, body, _ := held[0].play(f); status != http.StatusOK {
		t.Errorf("a row that was slow: %d %s", status, body)
	}
	for _, r := range held[1:] {
		f.Pass(40 * time.Second)
		if status, body, _ := r.play(f); status != http.StatusConflict {
			t.Errorf("a row of a minute ago: %d %s", status, body)
		}
	}
	agent.meet(t, f, c, a) // it lives, and had no answer for a while
	if status, body, _ := agent.record(c, c.Row(a, nil)).play(f); status != http.StatusOK {
		t.Errorf("signed anew: %d %s", status, body)
	}
}

// TestAHolderOfTheSecretTakesNobodysPlace signs as a living agent, with its address and a newer boot.
func TestAHolderOfTheSecretTakesNobodysPlace(t *testing.T) {
	f, c, keys := serveSecret(t, secret), NewCluster(t, 2), wire.NewKeys(secret)
	a := c.Agents[0]
	agent := &speaker{keys: keys, private: newPrivate(t)}
	agent.meet(t, f, c, a)
	take := func(want int, s *speaker, change ...func(*mesh.Row)) {
		t.Helper()
		if status, body, _ := s.record(c, c.Row(a, nil, change...)).play(f); status != want {
			t.Fatalf("status %d (%s), want %d", status, body, want)
		}
	}
	take(http.StatusOK, agent)
	for _, private := range []ed25519.PrivateKey{nil, newPrivate(t)} {
		take(http.StatusForbidden, &speaker{keys: keys, private: private, session: agent.session, boot: a.Boot + 1e9})
		take(http.StatusForbidden, &speaker{keys: keys, private: private, session: agent.session})
	}
	take(http.StatusOK, agent)
	if in := f.Frontend.Intake.Rows(); in.Refused[wire.OtherOwner] != 4 {
		t.Errorf("counted %+v", in)
	}
	if got := f.Frontend.Gate.Conflicts(time.Time{}); got[a.Name].Count != 4 {
		t.Errorf("conflicts %+v", got)
	}
	if !strings.Contains(f.Log.String(), "another process reports under this name") {
		t.Error("nothing is logged")
	}

	successor := &speaker{keys: keys, private: newPrivate(t), session: agent.session}
	f.Pass(10 * time.Second) // 2.5 intervals and more
	take(http.StatusOK, successor)
	take(http.StatusForbidden, agent)
	take(http.StatusOK, successor, func(r *mesh.Row) { r.Leaving = true })
	take(http.StatusOK, &speaker{keys: keys, private: newPrivate(t), session: agent.session, boot: a.Boot + 1})
}

// TestAHolderOfTheSecretReportsForNobodyElse has a living agent's node and network reported under another name.
func TestAHolderOfTheSecretReportsForNobodyElse(t *testing.T) {
	f, c, keys := serveSecret(t, secret), NewCluster(t, 2), wire.NewKeys(secret)
	a, other := c.Agents[0], c.Agents[0]
	other.Name, other.Boot = "made-up", a.Boot+1e9
	agent, liar := &speaker{keys: keys, private: newPrivate(t)}, &speaker{keys: keys, private: newPrivate(t)}
	agent.meet(t, f, c, a)
	liar.session = agent.session
	take := func(want int, s *speaker, a mesh.Agent, change ...func(*mesh.Row)) {
		t.Helper()
		if status, body, _ := s.record(c, c.Row(a, nil, change...)).play(f); status != want {
			t.Fatalf("status %d (%s), want %d", status, body, want)
		}
	}
	take(http.StatusOK, agent, a)
	take(http.StatusForbidden, liar, other)
	take(http.StatusOK, agent, a)
	if at, _ := f.Frontend.Views.View().Find(a.Key); f.Frontend.Views.View().Agent(at).Name != a.Name {
		t.Errorf("%s reports", f.Frontend.Views.View().Agent(at).Name)
	}
	take(http.StatusOK, agent, a, func(r *mesh.Row) { r.Leaving = true })
	take(http.StatusOK, liar, other) // its successor
	f.Pass(10 * time.Second)
	other.Name = "third"
	take(http.StatusOK, liar, other) // the second fell silent
}

// TestALowerBootIsNeverTakenAndToldTheKnownOne also lets no other process hear it in the agent's name.
func TestALowerBootIsNeverTakenAndToldTheKnownOne(t *testing.T) {
	f, c, keys := serveSecret(t, secret), NewCluster(t, 2), wire.NewKeys(secret)
	a := c.Agents[0]
	s := &speaker{keys: keys, private: newPrivate(t), boot: 5000}
	s.meet(t, f, c, a)
	if status, body, _ := s.record(c, c.Row(a, nil)).play(f); status != http.StatusOK {
		t.Fatalf("%d %s", status, body)
	}
	f.Pass(time.Hour)
	s.meet(t, f, c, a) // in another session by now
	s.boot = 4999
	r := s.record(c, c.Row(a, nil))
	status, body, header := r.play(f)
	WantError(t, status, body, http.StatusConflict, "begin after 5000")
	reply := wire.Reply{To: r.headers[1], Status: status, Session: s.session.String(), Boot: "5000", Body: []byte(body)}
	if header.Get(wire.BootHeader) != "5000" || !keys.VerifyReply(a.Name, &reply, header.Get(wire.AnswerHeader)) {
		t.Errorf("boot %q, signed %q", header.Get(wire.BootHeader), header.Get(wire.AnswerHeader))
	}
	reply.Boot = strconv.FormatUint(1<<63, 10)
	if keys.VerifyReply(a.Name, &reply, header.Get(wire.AnswerHeader)) {
		t.Error("the signature does not cover the boot")
	}
	if in := f.Frontend.Intake.Rows(); in.Refused[wire.EarlierBoot] != 1 || in.Accepted != 1 {
		t.Errorf("counted %+v", in)
	}
}

// TestAWrongSignatureIsRefusedBeforeTheBody names bodies that never come: they get no memory and no decoder.
func TestAWrongSignatureIsRefusedBeforeTheBody(t *testing.T) {
	f, c := serveSecret(t, secret), NewCluster(t, 2)
	a := c.Agents[0]
	for _, s := range []*speaker{
		{keys: wire.NewKeys(otherSecret)}, {keys: wire.NewKeys(secret), session: wire.NewSession()},
	} {
		r := s.record(c, c.Row(a, nil))
		q, err := http.NewRequestWithContext(t.Context(), http.MethodPost, f.URL+r.path,
			neverReader{t.Context().Done()})
		if err != nil {
			t.Fatal(err)
		}
		q.ContentLength = int64(len(r.body))
		q.Header.Set(wire.SignatureHeader, r.headers[1])
		go func() {
			if resp, err := http.DefaultTransport.RoundTrip(q); err == nil {
				resp.Body.Close()
			}
		}()
	}
	for deadline := time.Now().Add(8 * time.Second); ; time.Sleep(5 * time.Millisecond) { // a body has 10 s
		in := f.Frontend.Intake.Rows()
		if in.Refused[wire.WrongSignature] == 1 && in.Refused[wire.WrongSession] == 1 {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("the bodies are waited for: %+v", in)
		}
	}
}

// neverReader has nothing until the test ends.
type neverReader struct{ done <-chan struct{} }

func (r neverReader) Read([]byte) (int, error) {
	<-r.done
	return 0, http.ErrBodyReadAfterClose
}

// withGone is a cluster that had some pods and has them no longer.
type withGone struct {
	frontend.Cluster
	gone map[string]bool
}

func (w withGone) PodGone(name string, _ mesh.Key) bool { return w.gone[name] }

func TestWhatAGonePodSignedIsRefused(t *testing.T) {
	c := NewCluster(t, 2)
	a := c.Agents[0]
	gone := map[string]bool{}
	f := serveKubernetes(t, NewReviewer(a), func(cfg *frontend.Config) {
		cfg.Cluster = withGone{PodsOnly(&Pods{}), gone}
	}, master)
	k := enrol(f, a)
	var session wire.Session
	post := func() (int, string, http.Header) {
		row := c.Row(a, nil)
		body := c.Encode(row, true)
		sig := k.keys.SignFor(session, wire.ForRow, a.Name, a.Boot, row.Sequence, body)
		sig.Agent, sig.UID = a.Key, k.id.UID
		return f.Do(http.MethodPost, RowPath(a), body, wire.SignatureHeader, sig.String())
	}
	_, _, header := post()
	session, _ = wire.ParseSession(header.Get(wire.SessionHeader))
	if status, body, _ := post(); status != http.StatusOK {
		t.Fatalf("%d %s", status, body)
	}
	gone[a.Name] = true
	status, body, _ := post()
	WantError(t, status, body, http.StatusForbidden, "its pod is gone")
	if in := f.Frontend.Intake.Rows(); in.Refused[wire.PodGone] != 1 {
		t.Errorf("counted %+v", in)
	}
}
