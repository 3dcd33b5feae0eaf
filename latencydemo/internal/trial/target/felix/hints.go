package felix

import (
	"cmp"
	"crypto/x509"
	"errors"
	"strings"

	"felix/client"
	"felix/internal/felix/transport"
)

// Hint returns advice on an error of the Felix client, or "" if there is none. An error can match several cases,
// so here and in the functions below the more specific cases come first.
func Hint(err error) string {
	if hint := cmp.Or(credentialsHint(err), connectHint(err)); hint != "" {
		return hint
	}
	if refused, ok := errors.AsType[*client.BrokerError](err); ok {
		return refusalHint(refused)
	}
	return ""
}

// credentialsHint returns advice if the broker's certificate or the client's token was not accepted.
func credentialsHint(err error) string {
	var certificate x509.CertificateInvalidError
	var auth *client.AuthError
	switch {
	case errors.As(err, &certificate) && certificate.Reason == x509.Expired:
		return "give the broker a new certificate (brokerd --dev DIR renews it at its start), " +
			"and check the clocks of both machines"
	case errors.Is(err, client.ErrCertificate):
		return "trust the broker's certificate with --tls-ca FILE (brokerd --dev DIR writes DIR/cert.pem) " +
			"or --tls-pin SHA256"
	case errors.As(err, &auth) && !auth.Expired.IsZero(),
		auth == nil && errors.Is(err, client.ErrAuth): // client.ErrTokenExpired, which the client of the last release lacks
		return "get a new token for --token FILE; brokerd --dev DIR writes one at each start, valid for a day"
	case errors.Is(err, client.ErrAuth):
		return "give a --tenant that the broker knows, and --token FILE of the same tenant " +
			"(brokerd --dev DIR writes DIR/token)"
	}
	return ""
}

// connectHint returns advice if the client could not open a connection to the broker.
func connectHint(err error) string {
	const checkAddress = "check --broker HOST:PORT; start a broker with: brokerd --dev DIR"
	switch {
	case errors.Is(err, client.ErrLimit):
		return "close other clients of the broker, or raise its limit: " +
			"brokerd --set max_conns_per_addr=N or max_conns=N"
	case errors.Is(err, transport.ErrNoAnswer):
		return checkAddress + "; behind a tunnel both ends need packet_size 1200, the default"
	case errors.Is(err, client.ErrUnreachable):
		return checkAddress
	case errors.Is(err, client.ErrHandshake):
		return "check --broker HOST:PORT: something answers there, but it is not a Felix broker"
	}
	return ""
}

// refusalHint returns advice on a request that the broker refused. A refusal that it does not
// recognise is assumed to be about permissions.
func refusalHint(refused *client.BrokerError) string {
	switch {
	case strings.Contains(refused.Message, "stream not found"):
		return "start brokerd with --stream TENANT/NAMESPACE/STREAM, or let latencydemo start its own broker"
	case strings.Contains(refused.Message, "max subscriptions"):
		return "spread the subscriptions over more connections with --sub-conns, " +
			"or raise max_subscriptions_per_conn on the broker"
	}
	return "use a token that permits stream.publish and stream.subscribe on the stream"
}
