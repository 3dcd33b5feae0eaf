package nats_test

import (
	"encoding/base64"
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nkeys"

	"felix/internal/racetest"
	"felix/internal/servertest"
	"felix/internal/transport"
	"felix/internal/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/internal/trial/plan"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
	_ "felix/latencydemo/systems/redis" // a system that takes no credentials file
)

// nkey is the identity of an operator, an account or a user of NATS.
type nkey struct {
	nkeys.KeyPair
	public string
	seed   []byte
}

func newNkey(t *testing.T, kind nkeys.PrefixByte) nkey {
	t.Helper()
	pair, err := nkeys.CreatePair(kind)
	if err != nil {
		t.Fatal(err)
	}
	k := nkey{KeyPair: pair}
	k.public, _ = pair.PublicKey() // neither fails for a new pair
	k.seed, _ = pair.Seed()
	return k
}

// jwtFor returns the JWT in which k vouches for subject. claims are the members of its object "nats".
func (k nkey) jwtFor(t *testing.T, subject nkey, claims string) string {
	t.Helper()
	encode := base64.RawURLEncoding.EncodeToString
	body := fmt.Appendf(nil, `{"iat":1,"iss":%q,"sub":%q,"nats":{"version":2,%s}}`, k.public, subject.public, claims)
	signed := encode([]byte(`{"typ":"JWT","alg":"ed25519-nkey"}`)) + "." + encode(body)
	signature, err := k.Sign([]byte(signed))
	if err != nil {
		t.Fatal(err)
	}
	return signed + "." + encode(signature)
}

func withCreds(creds []byte) func(*plan.Spec) {
	return func(s *plan.Spec) { s.Login.Token, s.Login.Creds = "", creds }
}

func TestNATSNkey(t *testing.T) {
	t.Parallel()
	user := newNkey(t, nkeys.PrefixByteUser)
	s := servertest.Start(t, "jetstream", servertest.Options{NoLogin: true, Config: "authorization { users: [{nkey: " + user.public + "}] }"})
	systemtest.MustReach(t, s, coreNATS, withCreds(append(user.seed, '\n')))
	systemtest.MustReach(t, s, jetStreamCase, withCreds(user.seed))

	_, err := systemtest.Reach(t, s, coreNATS, withCreds(newNkey(t, nkeys.PrefixByteUser).seed))
	systemtest.WantUsageError(t, err, "refused the login", "--creds")
	_, err = systemtest.Reach(t, s, coreNATS, withCreds([]byte(user.public)))
	systemtest.WantUsageError(t, err, "no nkey seed found", "begins with SU")
	_, err = systemtest.Reach(t, s, workload.Case{System: workload.SystemRedis}, withCreds(user.seed))
	systemtest.WantUsageError(t, err, "only NATS", "--token")
}

func TestNATSCreds(t *testing.T) {
	t.Parallel()
	operator, account, user := newNkey(t, nkeys.PrefixByteOperator), newNkey(t, nkeys.PrefixByteAccount), newNkey(t, nkeys.PrefixByteUser)
	const unlimited = `"subs":-1,"data":-1,"payload":-1`
	conf := fmt.Sprintf("operator: %q\nresolver: MEMORY\nresolver_preload: { %s: %q }",
		operator.jwtFor(t, operator, `"type":"operator"`),
		account.public, operator.jwtFor(t, account, `"type":"account","limits":{"conn":-1,`+unlimited+`}`))
	creds := fmt.Appendf(nil, "-----BEGIN NATS USER JWT-----\n%s\n------END NATS USER JWT------\n\n"+
		"-----BEGIN USER NKEY SEED-----\n%s\n------END USER NKEY SEED------\n",
		account.jwtFor(t, user, `"type":"user",`+unlimited), user.seed)
	systemtest.MustReach(t, servertest.Start(t, "nats", servertest.Options{NoLogin: true, Config: conf}), coreNATS, withCreds(creds))
}

// Such a server sends its INFO only after the TLS handshake.
func TestNATSHandshakeFirst(t *testing.T) {
	racetest.Heavy(t)
	if testing.Short() {
		t.Skip("waits for a timeout")
	}
	t.Parallel()
	cert, key, err := transport.DevelopmentCertificate(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	s := drivertest.StartServer(t, func(at driver.Listen) driver.Command {
		conf := fmt.Sprintf("listen: \"%s:%d\"\ntls { cert_file: cert.pem, key_file: key.pem, handshake_first: true, timeout: 30 }", at.Host, at.Port)
		return driver.Command{
			Args:  []string{"nats-server", "--config", "nats.conf"},
			Files: map[string]string{"nats.conf": conf, "cert.pem": string(cert), "key.pem": string(key)},
		}
	})
	trialtest.MustBeComplete(t, trialtest.Run(t, coreNATS, func(spec *plan.Spec) {
		spec.Case.Topology, spec.External = workload.TopologyExternal, &plan.External{Addr: s.Addr, Stream: "latency"}
		spec.Login.CAPEM = cert
	}))
}
