package finding

import (
	"cmp"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/causes"
	"netchecker/mesh/diagnose/internal/message"
	"netchecker/mesh/diagnose/walk"
)

// Render returns the text of the message, with the possible causes and their commands in it.
func (c *Candidate) Render() message.Text {
	text := c.Message()
	family := [...]string{mesh.IPv4: "(IPv4 only)", mesh.IPv6: "(IPv6 only)"}[c.Family]
	switch {
	case c.IsOneFamily && text.Summary != "":
		text.Summary += " " + family
	case c.IsOneFamily:
		text.Title += " " + family
	}
	return text.Complete()
}

// ClaimsOf returns the claims of the candidate, given its rendered text and its evidence.
func (c *Candidate) ClaimsOf(text *message.Text, evidence []causes.Fact) (list []causes.Claim) {
	for _, f := range evidence {
		list = append(list, causes.Claim{
			Grade: causes.Observed, Node: f.Node, Subject: f.Fact, Value: f.Value, Expected: f.Expected, Time: f.At,
		})
	}
	if c.Cause != causes.CauseUnknown {
		cause := c.possible(message.Possible{Text: text.Title, Cause: c.Cause, At: c.At, Check: text.Check})
		if c.Proof >= causes.Answered {
			cause.Grade = causes.Concluded
		}
		list = append(list, cause)
	}
	for _, p := range text.Possible {
		list = append(list, c.possible(p))
	}
	return list
}

func (c *Candidate) possible(p message.Possible) causes.Claim {
	claim := causes.Claim{Grade: causes.Possible, Hops: p.At.Hops(), Subject: p.Text, Cause: p.Cause, Check: p.Check}
	if p.At != walk.Network {
		claim.Node = cmp.Or(p.Node, c.Location.Culprit)
	}
	return claim
}
