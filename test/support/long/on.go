//go:build long || sweep

package long

// Enabled reports whether the build tag long or sweep is set.
const Enabled = true
