package service

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"net/url"
	"strings"
	"syscall"
	"time"

	"netchecker/internal/redact"
	"netchecker/probe"
)

// Result is what one probe of a service found.
type Result struct {
	// State is OK, Degraded (an answer, but a late one or one that some clients cannot use), Failing, or Unknown
	// if nothing was measured.
	State probe.State
	Code  probe.Code
	// Reason and HasWorked are as in probe.Service.
	Reason    probe.Reason
	HasWorked bool
	// RTT is the time from the first packet to the last byte of the answer; 0 when there was none.
	RTT time.Duration
	// Detail says what was wrong in a word or a short clause.
	Detail string
}

// SlowAfter is when an answer is late: a second is far above any cluster's round trip, and it is
// where resolvers and people begin to retry.
const SlowAfter = time.Second

// answered is the result of a right answer that took that long.
func answered(rtt time.Duration) Result {
	if rtt > SlowAfter {
		return Result{State: probe.Degraded, Code: probe.CodeSlow, RTT: rtt,
			Detail: fmt.Sprintf("answered after %.1f s", rtt.Seconds())}
	}
	return Result{State: probe.OK, RTT: rtt}
}

// late reports whether it was time that decided.
func (r Result) late() bool {
	switch r.Code {
	case probe.CodeSlow, probe.CodeTimeout, probe.CodeHung, probe.CodeLookup:
		return true
	}
	return false
}

// wrong is the result of an answer that is not the one wanted.
func wrong(rtt time.Duration, detail string) Result {
	return Result{State: probe.Failing, Code: probe.CodeBadAnswer, RTT: rtt, Detail: detail}
}

// failed is the result of an error. connected says that a TCP connection stood before it, so that
// silence means a hung process (or packets too big for the way) and not a closed path.
func failed(ctx context.Context, err error, connected bool) Result {
	if errors.Is(ctx.Err(), context.Canceled) {
		return Result{State: probe.Unknown} // we stopped: it says nothing of the service
	}
	if off, ok := errors.AsType[confinedError](err); ok {
		return Result{State: probe.Unknown, Code: probe.CodeOff, Detail: off.Error()}
	}
	if errno := lackedResource(err); errno != 0 {
		return Result{State: probe.Unknown, Code: probe.CodeOf(errno), Detail: "not sent: " + errno.Error()}
	}
	r := Result{State: probe.Failing, Code: probe.CodeOf(err), Detail: detailOf(err)}
	switch {
	case connected && r.Code == probe.CodeTimeout:
		r.Code, r.Detail = probe.CodeHung, "connected, then no answer"
	case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
		r.Code, r.Detail = probe.CodeReset, "connection closed before the answer"
	}
	return r
}

// lackedResource returns the error number if the agent had no descriptor or memory for a socket, and else 0. It
// compares texts because a net.DNSError keeps nothing else of its cause.
func lackedResource(err error) syscall.Errno {
	for _, errno := range [...]syscall.Errno{syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM, syscall.ENOBUFS} {
		if strings.HasSuffix(err.Error(), "socket: "+errno.Error()) {
			return errno
		}
	}
	return 0
}

// maxDetail bounds a detail: it travels in every row.
const maxDetail = 80

func detailOf(err error) string {
	if dns, ok := errors.AsType[*net.DNSError](err); ok {
		reason := dns.Err
		if _, last, hasSocket := strings.CutLast(reason, ": "); hasSocket { // its port differs in each lookup
			reason = last
		}
		return shorten("lookup of " + dns.Name + ": " + reason)
	}
	if lacksPort(err) {
		return probe.NoLocalPort
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno.Error()
	}
	if probe.CodeOf(err) == probe.CodeTimeout {
		return "no answer in time"
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		err = request.Err
	}
	return shorten(redact.Text(err.Error())) // it may quote a Location header, or an echo of the request
}

// lacksPort reports whether the kernel had no port for our end. For a datagram, bind says EADDRINUSE and connect
// EAGAIN. For a connection it is EADDRNOTAVAIL, which in IPv6 also means that we have no address to send from.
func lacksPort(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	if !ok || op.Addr == nil {
		return false
	}
	if errors.Is(err, syscall.EADDRINUSE) || errors.Is(err, syscall.EAGAIN) {
		return true
	}
	to, _ := netip.ParseAddrPort(op.Addr.String())
	return errors.Is(err, syscall.EADDRNOTAVAIL) && to.Addr().Unmap().Is4()
}

func shorten(text string) string {
	text = strings.ToValidUTF8(text, "?")
	if len(text) <= maxDetail {
		return text
	}
	cut := maxDetail - len("…")
	for cut > 0 && text[cut]&0xC0 == 0x80 { // not inside a rune
		cut--
	}
	return text[:cut] + "…"
}
