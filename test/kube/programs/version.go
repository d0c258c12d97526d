package programs

import (
	"fmt"
	"os"
)

// The versions of Kubernetes that tests run on.
const (
	// OldestVersion is a release of the oldest Kubernetes that netchecker supports.
	OldestVersion = "v1.25.3"
	// PackagedVersion is installed from conda-forge.
	PackagedVersion = "v1.34.3"
	// NewestVersion is built from source; kubernetes/go.mod names the same.
	NewestVersion = "v1.37.2"
)

const versionVariable = "NETCHECKER_KUBERNETES"

// chooseVersion avoids compiling Kubernetes where it can be installed, unless the environment asks for the newest.
func chooseVersion() (string, error) {
	switch wanted := os.Getenv(versionVariable); wanted {
	case "newest":
		return NewestVersion, nil
	case "":
		if hasMicromamba() {
			return PackagedVersion, nil
		}
		return NewestVersion, nil
	default:
		return "", fmt.Errorf("%s=%q: want newest, or no value", versionVariable, wanted)
	}
}
