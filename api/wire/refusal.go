package wire

// Refusal is why a row or report was not taken. Append only: it is a label of metrics.
type Refusal uint8

// The reasons.
const (
	// Malformed: unreadable, of another version, or with figures that cannot be.
	Malformed Refusal = iota
	// TooLarge: beyond the limit on its size.
	TooLarge
	// TooSlow: the body did not arrive in time, or broke off.
	TooSlow
	// Unsigned: no signature where one is needed.
	Unsigned
	// WrongSignature: made with a key that we do not hold, or over something else.
	WrongSignature
	// Replayed: taken before, or of a run that a later one replaced.
	Replayed
	// AddressConflict: from a second address under one name.
	AddressConflict
	// UnknownTable: the update must come again without its index; no fault of the agent.
	UnknownTable
	// Overloaded: the server had no room for it.
	Overloaded
	// Unstored: the store did not take it.
	Unstored
	// WrongSession: signed for another session of the server; after its restart no fault of the agent.
	WrongSession
	// EarlierBoot: of a run that began before the one that is known.
	EarlierBoot
	// OtherOwner: by another process than the one that the name belongs to.
	OtherOwner
	// PodGone: of a pod that Kubernetes no longer has.
	PodGone
	// OldVersion: signed without a session, or a whole row. The answer makes the agent send what is accepted.
	OldVersion
	// Refusals is the number of reasons.
	Refusals = 15
)

// String returns the reason as it stands in metrics.
func (r Refusal) String() string {
	return [...]string{
		"malformed", "too_large", "too_slow", "unsigned", "wrong_signature", "replayed", "address_conflict",
		"unknown_table", "overloaded", "unstored", "wrong_session", "earlier_boot", "other_owner", "pod_gone",
		"old_version", "other",
	}[min(r, Refusals)]
}
