// Package images names the container images that netcheck starts unless it is told otherwise.
package images

import (
	"fmt"
	"regexp"
	"strings"
)

// The linker sets these: make sets the registry from REGISTRY, and a release pins the tags to its digests.
var (
	registry   = ""
	serverName = "netchecker-server"
	serverTag  = "v3.0.0"
	agentName  = "netchecker-agent"
	agentTag   = "v3.0.0"
)

// Image is a name and a tag. The tag may end in @sha256:DIGEST.
type Image struct{ Name, Tag string }

// Set has the meaning of the Helm value images.
type Set struct {
	Registry      string
	Server, Agent Image
}

// Default returns the images that this program was built for.
func Default() Set {
	return Set{strings.TrimRight(registry, "/"), Image{serverName, serverTag}, Image{agentName, agentTag}}
}

// Reference returns what a container's image field holds. A name with a slash is complete without the registry.
func (s Set) Reference(i Image) string {
	if s.Registry == "" || strings.Contains(i.Name, "/") {
		return i.Name + ":" + i.Tag
	}
	return s.Registry + "/" + i.Name + ":" + i.Tag
}

var registryForm = regexp.MustCompile(`^[a-z0-9]([-.a-z0-9]*[a-z0-9])?(:[0-9]+)?(/[a-z0-9]([-._a-z0-9]*[a-z0-9])?)*$`)

// ParseRegistry returns a registry, with its path if any, as it stands before the name of an image. Empty is none.
func ParseRegistry(text string) (string, error) {
	clean := strings.ToLower(strings.TrimSpace(text))
	for _, scheme := range []string{"https://", "http://", "docker://", "oci://"} {
		clean = strings.TrimPrefix(clean, scheme)
	}
	clean = strings.TrimRight(clean, "/")
	if strings.TrimSpace(text) != "" && !registryForm.MatchString(clean) {
		return "", fmt.Errorf("registry %q: want HOST[:PORT][/PATH] without an image or tag, such as "+
			"registry.example.org/team", text)
	}
	return clean, nil
}
