package broker

import (
	"errors"
	"strings"

	"felix/internal/wire"
)

// A Verifier authenticates clients: it checks that a token is valid for a tenant and returns what
// the token allows. The broker calls Verify once per QUIC stream, so Verify must be safe for
// concurrent use. Errors are logged but never shown to the client.
//
// Keyring is the Verifier for signed tokens.
type Verifier interface {
	Verify(tenant, token string) (*Grant, error)
}

// refuseAll is the default Verifier. It rejects every token.
type refuseAll struct{}

func (refuseAll) Verify(string, string) (*Grant, error) {
	return nil, errors.New("the broker has no keys")
}

// A Grant holds the permissions of a token within one tenant. It applies to the QUIC stream that
// the token authenticated, and remains valid for that stream even after the token expires.
type Grant struct {
	tenant string
	perms  []string
}

// NewGrant returns a grant with the permissions of a token, for use in your own Verifier. A
// permission looks like "stream.publish:stream:TENANT/NAMESPACE/STREAM", where * stands for any
// part. A permission that does not parse allows nothing.
func NewGrant(tenant string, perms []string) *Grant {
	return &Grant{tenant: tenant, perms: perms}
}

// Tenant returns the tenant that the grant belongs to.
func (g *Grant) Tenant() string { return g.tenant }

// Action is an operation that needs a permission.
type Action uint8

const (
	ActionPublish Action = iota
	ActionSubscribe
	ActionCacheRead
	ActionCacheWrite
)

// actionPrefixes maps each action to the prefix of its permissions. The rest of a permission is the
// path TENANT/NAMESPACE/STREAM.
var actionPrefixes = [...]string{
	ActionPublish:    "stream.publish:stream:",
	ActionSubscribe:  "stream.subscribe:stream:",
	ActionCacheRead:  "cache.read:cache:",
	ActionCacheWrite: "cache.write:cache:",
}

// Allows reports whether the grant permits the action on the scope: a stream, or a cache for the
// cache actions. It returns false for a scope of another tenant.
func (g *Grant) Allows(action Action, scope wire.Scope) bool {
	if scope.Tenant != g.tenant || int(action) >= len(actionPrefixes) {
		return false
	}
	for _, perm := range g.perms {
		path, isForAction := strings.CutPrefix(perm, actionPrefixes[action])
		if isForAction && matchPath(path, scope) {
			return true
		}
	}
	return false
}

// wildcard stands for any tenant, namespace or stream in the path of a permission.
const wildcard = "*"

// matchPath reports whether the path of a permission matches the scope. A wildcard matches one
// part; at the end of the path it matches all remaining parts, at least one. For the scope
// acme/shop/orders:
//
//	acme/shop/orders, acme/*/orders, acme/* and *   match
//	acme/shop, */orders and acme/shop/orders/*      do not match
func matchPath(path string, scope wire.Scope) bool {
	scopeParts := [...]string{scope.Tenant, scope.Namespace, scope.Stream}
	unmatched := path
	for i, scopePart := range scopeParts {
		pathPart, rest, pathContinues := strings.Cut(unmatched, "/")
		if pathPart != wildcard && pathPart != scopePart {
			return false
		}
		if !pathContinues {
			scopeEnds := i == len(scopeParts)-1
			return scopeEnds || pathPart == wildcard
		}
		unmatched = rest
	}
	return false // the path has more parts than the scope
}
