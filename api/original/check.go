package original

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"netchecker/api/verdict"
	"netchecker/api/wire"
	"netchecker/internal/parse"
	"netchecker/mesh/matrix"
	"netchecker/probe"
)

// CheckAnswer is the answer of /api/v1/connectivity_check, with the capital keys that scripts look
// for. Both lists are null when all is well.
type CheckAnswer struct {
	Message  string
	Absent   []string
	Outdated []string
}

// startingHeader counts the pods that are too young to owe a report, and have sent none. The body has no room for
// that, since it is the original server's.
const startingHeader = "Netchecker-Starting-Pods"

// starting returns the number for startingHeader.
func (a *attendance) starting() (n int) {
	for _, pod := range a.pods {
		if pod.Due {
			continue
		}
		_, hasReported := slices.BinarySearchFunc(a.records, pod.Name, func(r *wire.Record, name string) int {
			return strings.Compare(r.Name, name)
		})
		if !hasReported {
			n++
		}
	}
	return n
}

// AnswerCheck answers GET /api/v1/connectivity_check: 400 for missing reports or a verdict that is a fault, 500 while a
// fault could go unnoticed, and otherwise 200. With ?matrix=true, only the verdict decides. in is the input of the
// verdict on the view, without the reports.
func (s *Reports) AnswerCheck(c echo.Context, view *matrix.View, in verdict.Input) error {
	followsVerdict, err := wantsMatrix(c)
	if err != nil {
		return wire.Fail(http.StatusBadRequest, err)
	}
	s.addErrorHeaders(c)
	a, err := s.attendance(c.Request().Context(), view)
	s.addAttendance(&in, a, err)
	v := verdict.Judge(in)
	if err != nil && v.IsFault() {
		return answerCheck(c, http.StatusBadRequest, CheckAnswer{Message: faultMessage(v)})
	}
	if err != nil {
		return cannotKnow(c, err)
	}
	if followsVerdict {
		a = a.judged
	}
	if answer, fails := a.failure(v); fails {
		return answerCheck(c, http.StatusBadRequest, answer)
	}
	if doubt := s.doubt(a); doubt != nil {
		return cannotKnow(c, doubt)
	}
	if v.State == probe.Unknown && (followsVerdict || s.isBlind(a, view, in)) {
		return cannotKnow(c, notYet(askAgain, "%s; look up /api/v1/matrix", v.Summary))
	}
	if starting := a.starting(); starting > 0 {
		c.Response().Header().Set(startingHeader, strconv.Itoa(starting))
	}
	message := fmt.Sprintf("All %d pods successfully reported back to the server", len(a.records))
	return answerCheck(c, http.StatusOK, CheckAnswer{Message: message})
}

// failure returns the answer of a check that fails. For missing reports it begins with the original server's message.
func (a *attendance) failure(v verdict.Verdict) (answer CheckAnswer, fails bool) {
	isMissing := len(a.absent)+len(a.outdated) > 0
	if isMissing || len(a.unreachable) > 0 {
		answer.Message = failsBecause + "there are absent or outdated pods; look up the payload"
		answer.Absent = a.absent
		answer.Outdated = append(slices.Clone(a.outdated), a.unreachable...)
		slices.Sort(answer.Outdated)
	}
	switch {
	case isMissing && v.Reason == verdict.ByFinding:
		answer.Message += ". Open finding: " + v.Line()
	case !isMissing && v.IsFault():
		answer.Message = faultMessage(v)
	}
	return answer, answer.Message != ""
}

// faultMessage has only the headline, because anybody may read it.
func faultMessage(v verdict.Verdict) string {
	return failsBecause + v.Line() + "; look up /api/v1/matrix"
}

// firstProbesTime is how long an agent may have run without any result.
const firstProbesTime = 30 * time.Second

// isBlind reports whether a fault could hide behind reports that are all current. Those that this server has received
// directly suffice, as they did for the original, unless the agents have long had no results. Stored and relayed ones
// also exist during a fault, so the paths must show that there is none.
func (s *Reports) isBlind(a *attendance, view *matrix.View, in verdict.Input) bool {
	probing, settled, isSecondHand := 0, 0, false
	for _, r := range a.records {
		if r.Network == "" { // an original agent
			continue
		}
		probing++
		isSecondHand = isSecondHand || r.LastUpdated.Before(s.started) || failsPing(r)
		if i, isKnown := view.Find(r.Key()); isKnown && a.at.Sub(view.Agent(i).Since) > firstProbesTime {
			settled++
		}
	}
	if probing < 2 { // there is no path
		return false
	}
	if in.DiagnosisErr != nil || in.Paths[probe.OK] == 0 {
		return isSecondHand || settled >= 2
	}
	in.Coverage = nil // a gap is no sign of a fault
	return isSecondHand && verdict.Judge(in).State == probe.Unknown
}

// wantsMatrix reads the parameter matrix, which is true without a value. The original server ignored all parameters, so
// others are ignored too, unless they look like an attempt at this one: the check would then pass while paths fail.
func wantsMatrix(c echo.Context) (wanted bool, err error) {
	for pair := range strings.SplitSeq(c.Request().URL.RawQuery, "&") {
		if text, err := url.QueryUnescape(pair); err == nil {
			pair = text
		}
		key, text, _ := strings.Cut(pair, "=")
		if key == "matrix" {
			on, err := parse.Bool(cmp.Or(text, "true"))
			if err != nil {
				return false, fmt.Errorf("matrix %q: %w", wire.Clip(text), err)
			}
			wanted = wanted || on
		} else if strings.Contains(pair, "matrix=") || resembles(key, "matrix") {
			return false, fmt.Errorf("parameter %q: want matrix=true, after ? or &", wire.Clip(pair))
		}
	}
	return wanted, nil
}

// resembles reports whether text may be word with letters swapped, or with one missing, added or wrong.
func resembles(text, word string) bool {
	shared := 0
	for _, letter := range word {
		if strings.ContainsRune(text, letter) {
			shared++
		}
	}
	return shared >= len(word)-1 && len(text) <= len(word)+1
}

func answerCheck(c echo.Context, status int, answer CheckAnswer) error {
	body, err := json.Marshal(answer)
	if err != nil {
		return fmt.Errorf("connectivity check: %w", err)
	}
	return c.JSONBlob(status, body)
}

// cannotKnow answers a check without a result, and says when to ask again if waiting helps.
func cannotKnow(c echo.Context, err error) error {
	if early, ok := errors.AsType[notYetError](err); ok {
		seconds := max(int(math.Ceil(early.wait.Seconds())), 1)
		c.Response().Header().Set("Retry-After", strconv.Itoa(seconds))
		err = fmt.Errorf("%w; ask again in %d s", err, seconds)
	}
	return wire.Failf(http.StatusInternalServerError, "%s: %w", checkFailed, err)
}

// failsBecause is how the original server began when agents were missing.
const failsBecause = "Connectivity check fails. Reason: "

// checkFailed is how the original server began when it could not know: people search for it.
const checkFailed = "Error occurred while checking the agents. Details"
