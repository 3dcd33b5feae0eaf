package runplan

import (
	"encoding/base64"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/felix/transport"
)

func TestALoginThatExpiresDuringTheRun(t *testing.T) {
	jwt := func(claims string) string {
		return "eyJhbGciOiJub25lIn0." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + ".c2ln"
	}
	const when = " expires during the run, at 2033-05-18T03:33:20Z"
	expiry, expiring := time.Unix(2e9, 0), jwt(`{"exp":2000000000}`)
	cert, key, err := transport.DevelopmentCertificate(expiry.Add(-365 * 24 * time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		login Login
		want  []string
	}{
		"a token":                     {Login{Token: expiring}, []string{"the token" + when}},
		"as a password":               {Login{Token: "me:" + expiring}, []string{"the token" + when}},
		"of NATS":                     {Login{Creds: []byte("-----BEGIN NATS USER JWT-----\n" + expiring + "\n")}, []string{"the JWT of --creds" + when}},
		"a certificate after its key": {Login{CertPEM: append(key, cert...)}, []string{"--tls-cert" + when}},
		"later":                       {login: Login{Token: jwt(`{"exp":2000009000}`)}},
		"never":                       {login: Login{Token: jwt(`{"sub":"me"}`)}},
		"no JWT":                      {login: Login{Token: "eye.eyes.ears"}},
	} {
		if d := cmp.Diff(tt.want, tt.login.ExpiryWarnings(expiry.Add(-time.Hour), expiry.Add(time.Hour))); d != "" {
			t.Errorf("%s: %s", name, d)
		}
	}
}
