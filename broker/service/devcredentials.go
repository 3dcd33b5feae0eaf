package service

import (
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"felix/broker"
	"felix/internal/wire"
)

// developmentKeyID names the public key in the JWKS document and in the tokens.
const developmentKeyID = "felix-dev"

// DevCredentials holds the public key and the tokens of a development key pair. Each token grants full
// access to its tenant's streams and caches.
type DevCredentials struct {
	JWKS   map[string][]byte // by tenant, for Options.JWKS; all tenants share one key
	Tokens map[string]string // by tenant
}

// NewDevCredentials generates a key pair and signs a token for every tenant in scopes. The tokens are
// valid until now+ttl. The private key is discarded, so no further tokens can be signed.
func NewDevCredentials(now time.Time, ttl time.Duration, scopes ...wire.Scope) (*DevCredentials, error) {
	if len(scopes) == 0 {
		return nil, errors.New("development credentials: no tenant")
	}
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("make development key: %w", err)
	}
	doc, err := broker.JWKS(public, developmentKeyID)
	if err != nil {
		return nil, err
	}
	c := &DevCredentials{JWKS: map[string][]byte{}, Tokens: map[string]string{}}
	for _, scope := range scopes {
		tenant := scope.Tenant
		if c.Tokens[tenant] != "" {
			continue
		}
		token, err := broker.MintToken(private, developmentKeyID, tenant, fullAccess(tenant), now, ttl)
		if err != nil {
			return nil, err
		}
		c.JWKS[tenant] = doc
		c.Tokens[tenant] = token
	}
	return c, nil
}

// fullAccess returns the permissions for all streams and caches of a tenant.
func fullAccess(tenant string) []string {
	return []string{
		"stream.publish:stream:" + tenant + "/*",
		"stream.subscribe:stream:" + tenant + "/*",
		"cache.read:cache:" + tenant + "/*",
		"cache.write:cache:" + tenant + "/*",
	}
}
