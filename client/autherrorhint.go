package client

import (
	"encoding/base64"
	"encoding/json"
	"strings"
	"time"
)

// tokenExpired returns the expiry time of a JWT if that time is before now. It returns the zero time if
// the token has not expired or cannot be parsed. It does not verify the signature, because the result
// is only used to explain a failed authentication in an error message.
func tokenExpired(token string, now time.Time) time.Time {
	// A JWT has the form header.payload.signature.
	_, rest, _ := strings.Cut(token, ".")
	payload, _, _ := strings.Cut(rest, ".")
	var claims struct {
		Exp float64 `json:"exp"` // Unix time in seconds
	}
	data, err := base64.RawURLEncoding.DecodeString(payload)
	if err != nil || json.Unmarshal(data, &claims) != nil || claims.Exp == 0 {
		return time.Time{}
	}
	if exp := time.Unix(int64(claims.Exp), 0); exp.Before(now) {
		return exp
	}
	return time.Time{}
}
