// Package diagnose turns a view of the matrix, and what nodes read about themselves, into findings: what is broken,
// where, why, and what to check. It does no I/O, starts no goroutine and reads no clock.
//
// Tracker.Round first decides whose data counts (package standing), and then runs five stages:
//
//	locate   finds the suspects that explain the failing paths and that no healthy path contradicts
//	rules    name the cause of each suspect: packages paths, services and agents
//	inhibit  drops the effects of other faults, and merges what is one fault
//	track    opens a finding once fresh observations support it, keeps its ID, and closes it after recovery
//	message  renders the text when a finding opens or changes
//
// Where the evidence does not decide, the cause stays empty.
//
// # Rules
//
// How a suspect fails is its symptom. A rule has the symptoms that it applies to, what proves its cause, and its
// message. The first rule that matches makes the round's candidate for a finding. For paths, a table of patterns gives
// the kind; further rules name the cause from the walk, from experiments, and from differences to healthy nodes and to
// the node's past (package nodestate). They may also change kind and location. [Tracker.Questions] requests the route
// lookups of a walk from the agents, and [Tracker.Experiments] the bursts that show which counters count lost probes.
//
// # Claims
//
// A finding carries graded claims beside its text. Rules write that text, and the claim of the cause repeats the
// title.
//
//   - Observed: probe results and the facts of the rule. Only a claim with Passes calls anything healthy.
//   - Concluded: the rule's cause, if a lookup, setting, answer or experiment proves it. Only this justifies advice
//     that removes protection.
//   - Possible: the rule's alternatives, and a cause without proof. The list is open, and each entry has a command
//     that decides it.
//
// A lookup shows that a hop is configured, not that packets pass it. Unless a cause is concluded, a walk therefore
// marks all hops as lost between the last counter that saw the packets and the first that did not.
package diagnose
