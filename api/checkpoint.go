package api

// CheckpointStatus is the state of the checkpoint, by which open findings outlive the server.
type CheckpointStatus struct {
	// IsUp is set while a restart would lose none of them.
	IsUp bool
	// IsRestored is set once the server has taken over the findings of a checkpoint.
	IsRestored bool
	// Note is a sentence about what is wrong; "" if nothing is, or if no store is configured.
	Note string
}

// Checkpoint returns the state of the checkpoint.
func (s *Server) Checkpoint() CheckpointStatus {
	if s.cfg.Checkpoint == nil {
		return CheckpointStatus{}
	}
	return s.cfg.Checkpoint()
}
