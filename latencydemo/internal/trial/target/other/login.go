package other

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"felix/internal/cli"
	"felix/internal/felix/transport"
	"felix/internal/machine/remains"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/target/sut"
)

// This file gives every driver its TLS configuration and credentials, and says why a server did not take them. It watches
// the handshakes through the hooks of tls.Config, so a driver has nothing to report.

// logins is what the connections of one process have offered and learnt.
type logins struct {
	hasCredentials, hasCert atomic.Bool
	certAsked               atomic.Bool                         // a server has asked for the client's certificate
	state                   atomic.Pointer[tls.ConnectionState] // of the latest handshake in which the server was verified
	taken                   sync.Map                            // the driver.Server.Taken of the load, by address
}

// server converts the address and the credentials in a to the form that a driver uses.
func (o *otherSystem) server(a *role.Access) (*driver.Server, error) {
	s := &driver.Server{
		Addr: a.Addr, Path: a.Path, Creds: a.Creds, Observer: a.Observer, Logins: a.Logins,
		TimedOut: a.TimedOut, FaultDue: a.FaultDue, ConnectTime: a.ConnectTime, RoundTrip: a.RoundTrip, Removable: a.Removable,
		Broke: a.Broke, Roll: a.Roll, Scouting: a.Scouting,
	}
	s.IdleTimeout, s.Taken = o.plan.Sizes.IdleTimeout, new(atomic.Int64)
	s.User, s.Password = a.UserAndPassword()
	if a.Tag != nil {
		s.Ours = ownOutputs(*a.Tag)
	}
	for _, scope := range a.Scopes {
		s.Streams = append(s.Streams, scope.Stream)
	}
	if p := a.Prepared; p != nil {
		s.Streams, s.TrialID, s.StreamsNamed, s.ReplyPrefix = p.Streams, p.TrialID, p.StreamsNamed, p.ReplyPrefix
		if p.InUse != nil {
			s.IsOwnPayload = ownPayloads(&remains.List{}, p.InUse.Tags)
		}
	}
	if speaker, ok := o.system.(driver.WebSocketSpeaker); ok && o.trial.WebSocket {
		s.WebSocket = new(speaker.WebSocket())
		s.WebSocket.Resource, s.Path = cmp.Or(a.Path, s.WebSocket.Resource), ""
	}
	o.logins.hasCredentials.Store(a.Token != "" || len(a.Creds) > 0)
	if len(o.plan.External.Admins()) > 0 {
		s.AdminTLS = a.AdminTLS()
	}
	if !o.trial.TLS {
		return s, nil
	}
	var err error
	if s.TLS, err = a.TCPTLS(); err != nil {
		return nil, err
	}
	if transport.IsDevelopmentCertificate(a.CAPEM) {
		s.TLS.ServerName = a.NameAt(a.Addr)
	}
	o.logins.watch(s.TLS)
	return s, nil
}

// serverOfLoad is server for publishers and subscribers, which count their connections to a node together.
func (o *otherSystem) serverOfLoad(a *role.Access) (*driver.Server, error) {
	s, err := o.server(a)
	if err == nil {
		taken, _ := o.logins.taken.LoadOrStore(a.Addr, s.Taken)
		s.Taken = taken.(*atomic.Int64)
	}
	return s, err
}

// useOrUpgrade is useExternalServer. If the server demands TLS and the scheme of its URL allows that, it begins again with TLS.
func (o *otherSystem) useOrUpgrade(ctx context.Context, runner sut.Runner) (role.BrokerSide, *role.Access, error) {
	server, a, err := o.useExternalServer(ctx, runner)
	if !errors.Is(err, driver.ErrNeedsTLS) || !o.plan.External.MayUpgrade {
		return server, a, err
	}
	if err := o.learn(&role.Prepared{Facts: driver.Facts{Set: map[string]string{tlsSetting.Name: "on"}}}); err != nil {
		return nil, nil, err
	}
	return o.useExternalServer(ctx, runner)
}

func (o *otherSystem) upgradeWarning() string {
	return "the server demands TLS, so the clients use it; with " + o.trial.Case.AddressForm(true) + " the stored key says so too"
}

// watch makes every handshake with conf, or with a clone of it, report to l.
func (l *logins) watch(conf *tls.Config) {
	verify := conf.VerifyConnection
	conf.VerifyConnection = func(state tls.ConnectionState) error {
		if verify != nil {
			if err := verify(state); err != nil {
				return err
			}
		}
		l.state.Store(&state)
		return nil
	}
	cert := &tls.Certificate{}
	if len(conf.Certificates) > 0 {
		cert = &conf.Certificates[0]
		l.hasCert.Store(true)
	}
	conf.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		l.certAsked.Store(true)
		return cert, nil
	}
}

// addTLSFacts adds the version and the cipher suite that the server has chosen to the facts.
func (s *runningServer) addTLSFacts(ctx context.Context) error {
	if !s.trial.TLS {
		return nil
	}
	if s.logins.state.Load() == nil { // the driver has not connected yet
		pubs, err := s.system.Publishers(ctx, &s.trial, s.target)
		if err != nil {
			return err
		}
		if err := pubs.Close(ctx); err != nil {
			return err
		}
	}
	set := map[string]string{runrecord.TLSVersionKey: "", runrecord.TLSCipherKey: ""}
	if state := s.logins.state.Load(); state != nil {
		set[runrecord.TLSVersionKey] = tls.VersionName(state.Version)
		set[runrecord.TLSCipherKey] = tls.CipherSuiteName(state.CipherSuite)
	}
	if upgraded := s.told()[tlsSetting.Name]; upgraded != "" { // the other processes learn it from the facts
		set[tlsSetting.Name] = upgraded
	}
	maps.Copy(set, s.prepared.Facts.Set)
	s.prepared.Facts.Set = set
	return nil
}

// refused reports whether err is a server's answer to the certificates or the credentials, so that another attempt would
// fail too.
func (o *otherSystem) refused(err error) bool {
	_, cause := o.refusal(err)
	return cause != nil
}

// connectError names the cause of a connection error, with advice for the user. It returns nil if err is nil.
func (o *otherSystem) connectError(a *role.Access, err error) error {
	if err == nil {
		return nil
	}
	hint, cause := o.refusal(err)
	upgrade, noUpgrade := errors.AsType[*driver.UpgradeError](err)
	switch hinted, hasHint := errors.AsType[*driver.HintError](err); {
	case cause != nil:
	case hasHint:
		cause, hint = err, hinted.Hint
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		cause, hint = err, "this machine may have no local port left: use fewer connections, or widen sysctl net.ipv4.ip_local_port_range"
	case errors.Is(err, driver.ErrHungUp):
		cause, hint = err, "the server may limit its connections: raise that limit, or use fewer clients"
	case errors.Is(err, driver.ErrBusy):
		cause, hint = err, "try again later, or see the log and the limits of the server"
	case errors.Is(err, driver.ErrSlow) && !sut.IsTimeout(err):
		cause, hint = err, "the server's own time for a login has run out: raise that, or try again when both machines are less busy"
	case errors.Is(err, driver.ErrSlow):
		cause, hint = err, sut.TimeHint(err)
	case errors.Is(err, driver.ErrNoTLS):
		cause, hint = err, "for a port without TLS use "+o.trial.Case.AddressForm(false)+", with --system-set tls=off"
		if errors.Is(err, context.DeadlineExceeded) { // a busy server is silent too
			hint += "; " + sut.TimeHint(err)
		}
	case !o.trial.TLS && (hungUp(err) || noUpgrade) && speaksTLS(a.Addr):
		cause, hint = driver.ErrNeedsTLS, o.needsTLSHint()
		if noUpgrade && upgrade.Status != 0 {
			cause = fmt.Errorf("%w: %w", cause, err)
		}
	case noUpgrade && !sut.NamesTimeout(err):
		cause, hint = err, upgradeHint(upgrade.Status)
	case errors.Is(err, driver.ErrSilent):
		cause, hint = err, sut.TimeHint(err)+"; or else another program may listen at that port"
	case sut.NamesTimeout(err):
		cause, hint = err, "check --broker; "+sut.LongerWaitHint
	case sut.IsTimeout(err):
		cause, hint = err, "check --broker; "+sut.MoreTimeHint
	default:
		cause, hint = err, "check --broker, and that a server of this system listens there"
	}
	return cli.Usagef(hint, "connect to %s at %s: %w", o.trial.Case.System, a.Addr, cause)
}

// upgradeHint advises on a failed upgrade to WebSocket. status is that of driver.UpgradeError.
func upgradeHint(status int) string {
	switch {
	case status == 0:
		return "check that the server takes WebSocket at this port and path; it has another port for TCP"
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return "check the path and the query of the URL; a user and a password are sent only after the upgrade"
	case status == http.StatusTooManyRequests || status >= http.StatusInternalServerError:
		return "see the log of the server, or of the proxy in front of it"
	}
	return "check the path of the URL: RabbitMQ has /ws, most others /mqtt or /; no redirect is followed"
}

func (o *otherSystem) needsTLSHint() string {
	if o.plan.Serve.Command != "" {
		return "write {cert} in --serve, or give --tls-ca, and leave --system-set tls=off out"
	}
	return "use " + o.trial.Case.AddressForm(true) + ", without --system-set tls=off"
}

// loginForms lists the ways in which the system takes credentials.
func (o *otherSystem) loginForms() string {
	traits := o.trial.Case.System.Traits()
	forms := "[USER:]PASSWORD in the URL or in --token FILE"
	if traits.NeedsUser {
		forms = "USER:PASSWORD in the URL or in --token FILE"
	}
	if traits.Creds {
		forms += ", or --creds FILE"
	}
	return forms
}

// refusal returns what is wrong with the certificates or the credentials, and advice. cause is nil if err has another reason.
func (o *otherSystem) refusal(err error) (hint string, cause error) {
	l := &o.logins
	if hint, cause := certificateFault(err); cause != nil {
		return hint, cause
	}
	alert, isAlert := errors.AsType[*net.OpError](err)
	isAlert = isAlert && alert.Op == "remote error" // as crypto/tls wraps the peer's alerts
	// With TLS 1.3 the client's handshake ends before the server has seen the certificate, and the alert may get lost.
	certFailed := l.certAsked.Load() && (isAlert || hungUp(err) && !sut.IsTimeout(err) && !errors.Is(err, driver.ErrHungUp))
	switch {
	case errors.Is(err, driver.ErrNeedsTLS):
		return o.needsTLSHint(), err
	case errors.Is(err, driver.ErrLogin):
		hint = phrase.Either(l.hasCredentials.Load(), "check the password and the user: ", "give credentials: ") + o.loginForms()
		if ambiguous, ok := errors.AsType[*driver.AmbiguousLoginError](err); ok {
			hint += "; " + ambiguous.Hint
		}
		return hint, err
	case certFailed && l.hasCert.Load():
		return "--tls-cert must be valid now, and signed by an authority that the server trusts",
			fmt.Errorf("the server refused the client certificate: %w", err)
	case certFailed:
		return "add --tls-cert FILE --tls-key FILE", fmt.Errorf("the server wants a client certificate: %w", err)
	case isAlert:
		return "the server must offer TLS 1.2 or 1.3, and a cipher suite with ECDHE",
			fmt.Errorf("the server refused the TLS handshake: %w", err)
	}
	return "", nil
}

// certificateFault returns why the server's certificate is not trusted, and advice. cause is nil if err has another reason.
func certificateFault(err error) (hint string, cause error) {
	if wrong, ok := errors.AsType[x509.HostnameError](err); ok {
		names := wrong.Certificate.DNSNames
		for _, ip := range wrong.Certificate.IPAddresses {
			names = append(names[:len(names):len(names)], ip.String())
		}
		if len(names) == 0 {
			return "trust it with --tls-pin SHA256, or give the server a certificate with that name",
				fmt.Errorf("the server's certificate has no subject alternative name, and needs %s", wrong.Host)
		}
		return "use one of these names in --broker, or give it with --server-name",
			fmt.Errorf("the server's certificate is for %s, not for %s", strings.Join(names, ", "), wrong.Host)
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return "give the server a new certificate, and check the clocks of both machines",
			fmt.Errorf("the server's certificate has expired or is not yet valid: %s", invalid.Detail)
	}
	if pin, ok := errors.AsType[*transport.PinError](err); ok {
		return "check --tls-pin, or trust its authority with --tls-ca FILE", fmt.Errorf("the server's certificate: %w", pin)
	}
	const trust = "trust its authority with --tls-ca FILE, or the certificate with --tls-pin SHA256"
	if unknown, ok := errors.AsType[x509.UnknownAuthorityError](err); ok && unknown.Cert != nil {
		return trust, fmt.Errorf("the server's certificate is signed by an unknown authority, %q", unknown.Cert.Issuer)
	}
	if failed, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return trust, fmt.Errorf("the server's certificate: %w", failed.Err)
	}
	return "", nil
}

// hungUp reports whether a server took the connection, and then closed it or said nothing.
func hungUp(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return false
	}
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) ||
		errors.Is(err, syscall.EPIPE) || errors.Is(err, net.ErrClosed) || sut.IsTimeout(err)
}

// speaksTLS reports whether the server at addr answers a TLS handshake with a certificate. It trusts none, so it sends no data.
func speaksTLS(addr string) bool {
	const patience = 5 * time.Second
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	s := driver.Server{Addr: addr, TLS: &tls.Config{RootCAs: x509.NewCertPool()}}
	conn, err := s.Dial(ctx)
	if err == nil {
		_ = conn.Close() // nothing was written
	}
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return untrusted
}
