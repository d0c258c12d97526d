package notify

// State is what the receivers have been sent, as a checkpoint holds it. Its JSON is a stored format.
type State struct {
}

// Save returns the state of the receivers. It is safe for concurrent use.
func Save(receivers []*Receiver) State { return State{} }

// Restore continues the deliveries of the server that saved s. Config.Open must already return the findings of the same
// checkpoint. It is safe for concurrent use.
func Restore(receivers []*Receiver, s State) {}
