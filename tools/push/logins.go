package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/docker/cli/cli/config"
	"github.com/google/go-containerregistry/pkg/authn"
)

// logins returns those of Docker, then those of Podman. The library reads Podman's only if Docker has no file at all.
func logins() authn.Keychain {
	chains := []authn.Keychain{authn.DefaultKeychain, authFile(os.Getenv("REGISTRY_AUTH_FILE"))}
	configDir, _ := os.UserConfigDir() // empty without a home
	for _, dir := range []string{os.Getenv("XDG_RUNTIME_DIR"), configDir} {
		if dir != "" {
			chains = append(chains, authFile(filepath.Join(dir, "containers", "auth.json")))
		}
	}
	return authn.NewMultiKeychain(chains...)
}

// authFile is a file that podman login writes. It need not exist.
type authFile string

// Resolve implements authn.Keychain.
func (name authFile) Resolve(target authn.Resource) (authn.Authenticator, error) {
	file, err := os.Open(string(name))
	if errors.Is(err, fs.ErrNotExist) {
		return authn.Anonymous, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	content, err := config.LoadFromReader(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	for _, key := range loginKeys(target) {
		if login, exists := content.AuthConfigs[key]; exists {
			return authn.FromConfig(authn.AuthConfig{
				Username: login.Username, Password: login.Password, IdentityToken: login.IdentityToken,
			}), nil
		}
	}
	return authn.Anonymous, nil
}

// loginKeys returns the keys that a login to a repository may have, from the longest path to the registry alone.
func loginKeys(target authn.Resource) (keys []string) {
	for key := target.String(); key != "."; key = path.Dir(key) {
		keys = append(keys, key)
		if target.RegistryStr() == "index.docker.io" {
			keys = append(keys, strings.TrimPrefix(key, "index.")) // as Podman names it
		}
	}
	return keys
}
