package broker

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
	"felix/internal/small/phrase"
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
// the token authenticated, and to that stream's subscriptions, for as long as a Keyring would accept the token.
type Grant struct {
	tenant string
	perms  []string
	until  time.Time // zero if it never expires
}

// NewGrant returns a grant with the permissions of a token, for use in your own Verifier. A
// permission looks like "stream.publish:stream:TENANT/NAMESPACE/STREAM", where * stands for any
// part. A permission that does not parse allows nothing. The grant never expires.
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

// Permission returns the permission for the action on a path such as "acme/shop/orders" or "acme/*", for MintToken and
// NewGrant. For an unknown action it returns "", which allows nothing.
func (a Action) Permission(path string) string {
	if int(a) >= len(actionPrefixes) {
		return ""
	}
	return actionPrefixes[a] + path
}

// Allows reports whether the grant permits the action on the scope: a stream, or a cache for the
// cache actions. It returns false for a scope of another tenant.
func (g *Grant) Allows(action Action, scope Scope) bool {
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

// allowed returns nil if the client may perform the action on the scope. Otherwise it returns a refusal, whose text the
// protocol fixes, and logs what was missing.
func (s *clientStream) allowed(action Action, scope wire.Scope) *refusal {
	if s.grant.Allows(action, scope) {
		return nil
	}
	const maxWidth, maxPerms = 256, 4 // the client chooses how long names are
	warning, message := "permission missing", wire.MessageForbidden
	if scope.Tenant != s.grant.Tenant() {
		warning, message = "request for another tenant", wire.MessageTenantMismatch
	}
	s.conn.broker.warn(warning, "remote", s.conn.remote, "tenant", s.grant.Tenant(),
		"needs", phrase.Cut(action.Permission(scope.String()), maxWidth),
		"has", phrase.Cut(strings.Join(phrase.FirstFew(s.grant.perms, maxPerms), ","), maxWidth))
	return &refusal{code: transport.CodeAuth, message: message}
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

// Keyring is a Verifier for EdDSA tokens. It holds the public keys of each tenant.
type Keyring struct {
	keys   map[string]map[string]ed25519.PublicKey // by tenant, then by key id
	parser *jwt.Parser
}

const (
	tokenIssuer   = "felix-auth"
	tokenAudience = "felix-broker"
	tokenLeeway   = 60 * time.Second // tolerated clock skew between issuer and broker
)

// claims is the payload of a Felix token.
type claims struct {
	jwt.RegisteredClaims
	TenantID string   `json:"tid"`
	Perms    []string `json:"perms"`
}

// NewKeyring builds a Keyring from one JWKS document (RFC 7517) per tenant; jwks is keyed by
// tenant. Only Ed25519 signature keys are used. NewKeyring fails if a document has no such key, or
// has two keys with the same id (kid).
func NewKeyring(jwks map[string][]byte) (*Keyring, error) {
	k := &Keyring{
		keys: make(map[string]map[string]ed25519.PublicKey, len(jwks)),
		parser: jwt.NewParser(
			// Only EdDSA: otherwise an attacker could use an unsigned token ("none"), or sign one
			// by HMAC with the public key as the secret.
			jwt.WithValidMethods([]string{jwt.SigningMethodEdDSA.Alg()}),
			jwt.WithIssuer(tokenIssuer),
			jwt.WithAudience(tokenAudience),
			jwt.WithExpirationRequired(),
			jwt.WithIssuedAt(),
			jwt.WithLeeway(tokenLeeway),
		),
	}
	for tenant, doc := range jwks {
		keys, err := parseJWKS(doc)
		if err != nil {
			return nil, fmt.Errorf("keys of tenant %q: %w", tenant, err)
		}
		k.keys[tenant] = keys
	}
	return k, nil
}

// Verify checks the signature, issuer, audience, times and tenant of a token.
func (k *Keyring) Verify(tenant, token string) (*Grant, error) {
	keys := k.keys[tenant]
	if keys == nil {
		return nil, fmt.Errorf("no keys for tenant %q", tenant)
	}
	var c claims
	findKey := func(t *jwt.Token) (any, error) { return verificationKey(t, keys) }
	_, err := k.parser.ParseWithClaims(token, &c, findKey)
	if errors.Is(err, jwt.ErrTokenExpired) {
		return nil, fmt.Errorf("the token expired at %s", c.ExpiresAt.UTC().Format(time.RFC3339))
	}
	if err != nil {
		return nil, err
	}
	if c.TenantID != tenant {
		return nil, fmt.Errorf("token of tenant %q", c.TenantID)
	}
	return &Grant{tenant: tenant, perms: c.Perms, until: c.ExpiresAt.Add(tokenLeeway)}, nil
}

// verificationKey returns the key that the header of t names. The token is not verified yet.
func verificationKey(t *jwt.Token, keys map[string]ed25519.PublicKey) (any, error) {
	// crit lists extensions that the reader must understand (RFC 7515, section 4.1.11). The broker
	// understands none, so it refuses every token with crit.
	if crit, has := t.Header["crit"]; has {
		return nil, fmt.Errorf("header has critical extensions %v: want no crit", crit)
	}
	kid, _ := t.Header["kid"].(string) // "" if missing; no key has that id
	key, ok := keys[kid]
	if !ok {
		return nil, fmt.Errorf("no key %q", kid)
	}
	return key, nil
}

// jwk is one key of a JWKS document. The function JWKS emits the fields in this order.
type jwk struct {
	Kty string `json:"kty"` // key type
	Crv string `json:"crv"` // curve
	X   string `json:"x"`   // the public key, in base64url
	Kid string `json:"kid"` // key id
	Alg string `json:"alg,omitempty"`
	Use string `json:"use,omitempty"`
}

// The values with which a jwk describes an Ed25519 signature key (RFC 8037).
const (
	jwkKeyType   = "OKP"
	jwkCurve     = "Ed25519"
	jwkAlgorithm = "EdDSA"
	jwkUse       = "sig"
)

func (j jwk) isEd25519SignatureKey() bool {
	isEd25519 := j.Kty == jwkKeyType && j.Crv == jwkCurve
	allowsEdDSA := j.Alg == "" || j.Alg == jwkAlgorithm
	allowsSignatures := j.Use == "" || j.Use == jwkUse
	return isEd25519 && allowsEdDSA && allowsSignatures
}

// parseJWKS returns the Ed25519 signature keys of a JWKS document, by kid.
func parseJWKS(doc []byte) (map[string]ed25519.PublicKey, error) {
	var set struct {
		Keys []jwk `json:"keys"`
	}
	if err := json.Unmarshal(doc, &set); err != nil {
		return nil, fmt.Errorf("jwks: %w", err)
	}
	keys := make(map[string]ed25519.PublicKey)
	for _, j := range set.Keys {
		if !j.isEd25519SignatureKey() {
			continue
		}
		if j.Kid == "" {
			return nil, errors.New("jwks: an Ed25519 key without kid")
		}
		x, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(j.X, "="))
		if err != nil {
			return nil, fmt.Errorf("jwks: key %q: %w", j.Kid, err)
		}
		if len(x) != ed25519.PublicKeySize {
			return nil, fmt.Errorf("jwks: key %q: x has %d bytes, want %d", j.Kid, len(x), ed25519.PublicKeySize)
		}
		if _, dup := keys[j.Kid]; dup {
			return nil, fmt.Errorf("jwks: kid %q twice", j.Kid)
		}
		keys[j.Kid] = x
	}
	if len(keys) == 0 {
		return nil, errors.New("jwks: no Ed25519 signature key")
	}
	return keys, nil
}

// JWKS returns a JWKS document with one key, for NewKeyring.
func JWKS(pub ed25519.PublicKey, kid string) ([]byte, error) {
	if len(pub) != ed25519.PublicKeySize {
		return nil, fmt.Errorf("public key of %d bytes: want %d", len(pub), ed25519.PublicKeySize)
	}
	if kid == "" {
		return nil, errors.New("a key needs a kid")
	}
	key := jwk{
		Kty: jwkKeyType,
		Crv: jwkCurve,
		X:   base64.RawURLEncoding.EncodeToString(pub),
		Kid: kid,
		Alg: jwkAlgorithm,
		Use: jwkUse,
	}
	return json.Marshal(map[string][]jwk{"keys": {key}})
}

// MintToken returns a signed token that grants perms to a tenant. The token is issued at now and
// expires after ttl.
func MintToken(key ed25519.PrivateKey, kid, tenant string, perms []string, now time.Time, ttl time.Duration) (string, error) {
	if len(key) != ed25519.PrivateKeySize {
		return "", fmt.Errorf("private key of %d bytes: want %d", len(key), ed25519.PrivateKeySize)
	}
	// Use a map, because jwt.RegisteredClaims would write aud as a list, and the protocol wants a string.
	t := jwt.NewWithClaims(jwt.SigningMethodEdDSA, jwt.MapClaims{
		"iss":   tokenIssuer,
		"aud":   tokenAudience,
		"sub":   tenant,
		"tid":   tenant,
		"iat":   now.Unix(),
		"exp":   now.Add(ttl).Unix(),
		"perms": perms,
	})
	t.Header["kid"] = kid
	s, err := t.SignedString(key)
	if err != nil {
		return "", fmt.Errorf("mint token: %w", err)
	}
	return s, nil
}
