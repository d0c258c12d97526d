package trust

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"

	"netchecker/api/guard"
	"netchecker/api/wire"
	"netchecker/mesh"
)

// Reviewer asks Kubernetes about tokens. Any goroutine may use it.
type Reviewer interface {
	// Review returns who holds a token that is good for audience. The error wraps ErrTokenRefused when
	// Kubernetes says that it is not; any other error means that nobody knows. It holds no token.
	Review(ctx context.Context, token, audience string) (TokenHolder, error)
}

// ErrTokenRefused says that a token is forged, expired, of another audience, or of a pod that is gone.
var ErrTokenRefused = errors.New("token refused")

// TokenHolder is whom a token stands for.
type TokenHolder struct {
	// ServiceAccount is NAMESPACE/NAME.
	ServiceAccount string
	// Pod and UID are of the pod that the token is bound to, "" when it is bound to none.
	Pod, UID string
	// Node is the pod's node, "" where Kubernetes does not say (before 1.30).
	Node string
	// Network is the one that the pod is in, "pod" or "host"; "" where it is not known.
	Network string
}

// Enrolment is what a server needs to enrol agents.
type Enrolment struct {
	Masters  *Masters
	Reviewer Reviewer
	// Accounts are the service accounts of agents, as NAMESPACE/NAME: every pod of a cluster can get a
	// token for our audience.
	Accounts []string
}

// Place returns where Kubernetes says that a pod runs; known is false where it does not say.
type Place func(name string) (at mesh.Key, known bool)

const (
	// maxReviews bounds the reviews under way, reviewTime is what one may take, reviewWait how long a
	// claim waits for its turn. With reviews of a quarter of a second, enrolRate is still reached.
	maxReviews = 64
	reviewTime = 5 * time.Second
	reviewWait = 2 * time.Second
)

// Enroller is the server's side of enrolment. Any goroutine may use it.
type Enroller struct {
	Enrolment
	auth     Auth
	meshKeys *wire.Keys
	place    Place
	now      func() time.Time
	log      *slog.Logger

	tickets tickets
	queue   enrolQueue
	reviews *semaphore.Weighted
	// said bounds the log lines on refused claims.
	said *rate.Limiter

	granted atomic.Uint64
	refused [EnrolRefusals]atomic.Uint64
	// under counts the claims under review.
	under atomic.Int64
}

// NewEnroller returns an enroller, which takes nothing but with AuthKubernetes.
func NewEnroller(cfg Config, e Enrolment, place Place) *Enroller {
	return &Enroller{Enrolment: e, auth: cfg.Auth, meshKeys: cfg.MeshKeys, place: place, now: cfg.Now, log: cfg.Log,
		queue: newEnrolQueue(), reviews: semaphore.NewWeighted(maxReviews), said: rate.NewLimiter(1, 20)}
}

// Note counts and logs a request to enrol that ended in err, and returns when the agent is to come
// again, 0 for whenever it likes.
func (e *Enroller) Note(name, from string, err error) (after time.Duration) {
	refusal, _ := errors.AsType[*enrolError](err)
	if refusal != nil {
		after = refusal.after
	}
	if _, again := errors.AsType[*repeated](err); again {
		return after
	}
	switch {
	case refusal == nil: // nothing that an agent could do causes it
		e.log.Error("agent not enrolled", "agent", name, "error", err)
		return 0
	case refusal.why == EnrolBusy: // as agreed; the metrics say how many
		e.log.Debug("agent not enrolled yet", "agent", name, "from", from, "after", refusal.after)
	case e.said.AllowN(e.now(), 1):
		e.log.Warn("agent not enrolled", "agent", name, "from", from, "error", err)
	}
	e.refused[refusal.why].Add(1)
	return after
}

// Answer answers a request to enrol, see wire.EnrolRequest. from names where it comes from: who makes many
// claims there waits for themselves.
func (e *Enroller) Answer(
	ctx context.Context, name string, from Claimant, signature wire.Signature, body []byte,
) (*wire.EnrolAnswer, error) {
	// Strangers get no further: neither the limits below nor the API server are theirs to use up.
	if !e.meshKeys.Verify(wire.ForEnrol, name, signature, body) {
		return nil, Because(EnrolForeign, wire.Failf(http.StatusForbidden,
			"enrolment of %q: not signed with a key of this mesh: another gossip keyring", name))
	}
	guard.Trust(ctx)
	r := &wire.EnrolRequest{}
	if err := json.Unmarshal(body, r); err != nil {
		return nil, Because(EnrolMalformed, wire.Failf(http.StatusBadRequest, "enrolment of %q: %w", name, err))
	}
	if r.Challenge != nil {
		return e.showKey(name, r.Challenge)
	}
	return e.grant(ctx, name, from, r)
}

// showKey answers a challenge.
func (e *Enroller) showKey(name string, challenge []byte) (*wire.EnrolAnswer, error) {
	if len(challenge) != wire.ChallengeSize {
		return nil, Because(EnrolMalformed, wire.Failf(http.StatusBadRequest,
			"challenge of %d bytes, want %d", len(challenge), wire.ChallengeSize))
	}
	a := &wire.EnrolAnswer{
		Key:    (*e.Masters.set.Load())[0].private.PublicKey().Bytes(),
		Ticket: e.tickets.issue(e.Masters, name, e.now()),
	}
	wire.SignServerKey(e.meshKeys, name, challenge, a)
	for _, one := range *e.Masters.set.Load() {
		wire.VouchServerKey(one.authority, challenge, a)
	}
	return a, nil
}

// grant answers a claim.
func (e *Enroller) grant(
	ctx context.Context, name string, from Claimant, r *wire.EnrolRequest,
) (*wire.EnrolAnswer, error) {
	now := e.now()
	if err := e.Masters.checkTicket(name, r.Ticket, now); err != nil {
		return nil, Because(EnrolTicket, wire.Fail(http.StatusForbidden, err))
	}
	d, first, err := e.tickets.redeem(r, now, func() error {
		if after := e.queue.admit(from, now); after > 0 {
			return Busy(after, fmt.Errorf("more than %d enrolments a second, try again in %v",
				enrolRate, after.Round(time.Second)))
		}
		return nil
	})
	switch {
	case errors.Is(err, errUsed):
		return nil, Because(EnrolTicket, wire.Fail(http.StatusForbidden, err))
	case errors.Is(err, errFull):
		return nil, Busy(e.queue.book(now), err)
	case err != nil:
		return nil, err
	case !first:
		return d.wait(ctx)
	}
	// The other way of the same claim may wait for this one, whose own may break off meanwhile.
	return d.decide(func() (*wire.EnrolAnswer, error) { return e.decide(context.WithoutCancel(ctx), name, r) })
}

// decide opens a claim and has it reviewed.
func (e *Enroller) decide(ctx context.Context, name string, r *wire.EnrolRequest) (*wire.EnrolAnswer, error) {
	claim, seal, err := e.Masters.openClaim(name, r)
	if err != nil {
		return nil, Because(EnrolMalformed, wire.Fail(http.StatusForbidden, err))
	}
	id, err := claim.Identity(name)
	if err != nil {
		return nil, Because(EnrolMalformed, wire.Failf(http.StatusBadRequest, "claim of %q: %w", name, err))
	}
	e.under.Add(1)
	defer e.under.Add(-1)
	if err := e.takeTurn(ctx); err != nil {
		return nil, Busy(e.queue.book(e.now()), err)
	}
	defer e.reviews.Release(1)
	if id.UID, err = e.review(ctx, id, claim.Token); err != nil {
		return nil, err
	}
	sealed, err := seal(e.Masters.grantOf(id, claim.Public, e.now()))
	if err != nil {
		return nil, fmt.Errorf("grant for %q: %w", name, err)
	}
	e.granted.Add(1)
	e.log.Info("agent enrolled", "agent", name, "node", id.Agent.Node, "network", id.Agent.Network.String())
	return &wire.EnrolAnswer{Sealed: sealed}, nil
}

// takeTurn waits until the claim may be reviewed.
func (e *Enroller) takeTurn(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, reviewWait)
	defer cancel()
	if e.reviews.Acquire(ctx, 1) != nil {
		return errors.New("too many enrolments at once, try again")
	}
	return nil
}

// review asks Kubernetes whether the token is of the very pod that id claims to be, and returns its uid.
func (e *Enroller) review(ctx context.Context, id wire.Identity, token string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, reviewTime)
	defer cancel()
	holder, err := e.Reviewer.Review(ctx, token, wire.TokenAudience)
	switch {
	case errors.Is(err, ErrTokenRefused):
		return "", Because(EnrolToken, wire.Failf(http.StatusForbidden, "token of %q: %w", id.Name, err))
	case err != nil:
		return "", Because(EnrolUnreviewed, wire.Failf(http.StatusServiceUnavailable,
			"token of %q: Kubernetes cannot be asked: %w", id.Name, err))
	case !slices.Contains(e.Accounts, holder.ServiceAccount):
		return "", wrongIdentity("token of %q: of service account %q, want %s",
			id.Name, wire.Clip(holder.ServiceAccount), strings.Join(e.Accounts, " or "))
	case holder.Pod == "":
		return "", wrongIdentity("token of %q: bound to no pod, want one that the kubelet projected into it", id.Name)
	case holder.Pod != id.Name:
		return "", wrongIdentity("token of %q: of pod %q", id.Name, wire.Clip(holder.Pod))
	}
	if err := wire.CheckUID(holder.UID); err != nil {
		return "", wrongIdentity("token of %q: %w", id.Name, err)
	}
	return holder.UID, e.checkPlace(id, &holder)
}

// wrongIdentity refuses a good token that is not of the agent that shows it.
func wrongIdentity(format string, args ...any) error {
	return Because(EnrolIdentity, wire.Failf(http.StatusForbidden, format, args...))
}

// checkPlace refuses an agent that claims another node or network than its token's pod, or than its pod in the list. A
// pod may be younger than what the server has heard of Kubernetes; then the token decides.
func (e *Enroller) checkPlace(id wire.Identity, holder *TokenHolder) error {
	node, network := holder.Node, holder.Network
	switch {
	case node != "" && node != id.Agent.Node:
		return wrongIdentity("token of %q: of node %q, not %q", id.Name, wire.Clip(node), id.Agent.Node)
	case network != "" && network != id.Agent.Network.String():
		return wrongIdentity("token of %q: of a pod in the %s network, not the %s network",
			id.Name, network, id.Agent.Network)
	}
	if at, known := e.place(id.Name); known {
		if at != id.Agent {
			return wrongIdentity("agent %q: its pod is %s, not %s", id.Name, at, id.Agent)
		}
		return nil
	}
	if node == "" {
		return Because(EnrolUnreviewed, wire.Failf(http.StatusServiceUnavailable,
			"agent %q: its token names no node (Kubernetes before 1.30) and its pod is not known yet", id.Name))
	}
	return nil
}
