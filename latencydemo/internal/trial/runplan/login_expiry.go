package runplan

import (
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"regexp"
	"time"
)

// ExpiryWarnings names each part of l that expires between two times. One that has expired before fails at the login.
func (l *Login) ExpiryWarnings(from, to time.Time) (warnings []string) {
	for _, part := range []struct {
		name    string
		expires time.Time
	}{{"the token", jwtExpiry(l.Token)}, {"the JWT of --creds", jwtExpiry(string(l.Creds))}, {"--tls-cert", certificateExpiry(l.CertPEM)}} {
		if part.expires.After(from) && part.expires.Before(to) {
			warnings = append(warnings, fmt.Sprintf("%s expires during the run, at %s", part.name, part.expires.UTC().Format(time.RFC3339)))
		}
	}
	return warnings
}

// jwtClaims matches the header and the claims of a JWT. Both are JSON objects in base64, which begin with "ey" or "ew".
var jwtClaims = regexp.MustCompile(`\be[wy][\w-]+\.(e[wy][\w-]+)\.`)

// jwtExpiry returns the expiry of the first JWT in text, or a time long past if there is none.
func jwtExpiry(text string) time.Time {
	match := jwtClaims.FindStringSubmatch(text)
	if match == nil {
		return time.Time{}
	}
	var claims struct {
		Exp float64 `json:"exp"` // Unix time in seconds
	}
	data, err := base64.RawURLEncoding.DecodeString(match[1])
	if err != nil || json.Unmarshal(data, &claims) != nil {
		return time.Time{}
	}
	return time.Unix(int64(claims.Exp), 0)
}

// certificateExpiry returns the expiry of the first certificate in a PEM file, or the zero time.
func certificateExpiry(file []byte) time.Time {
	for block, rest := pem.Decode(file); block != nil; block, rest = pem.Decode(rest) {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
			return cert.NotAfter
		}
	}
	return time.Time{}
}
