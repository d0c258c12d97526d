//go:build !sweep

package sweep

// Enabled reports whether the build tag sweep is set.
const Enabled = false
