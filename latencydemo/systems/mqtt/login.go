package mqtt

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/eclipse/paho.golang/packets"
	packets311 "github.com/eclipse/paho.mqtt.golang/packets"

	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/socket"
)

// version is a version of MQTT, as the record names it.
type version string

const (
	version5   version = "MQTT 5"
	version311 version = "MQTT 3.1.1"
)

// versionOf returns the version that a setting or an earlier connection has decided, or "".
func versionOf(t *driver.Trial) version {
	if number := t.Set[setVersion]; number != anyVersion {
		return version("MQTT " + number)
	}
	return version(t.Set[runrecord.ProtocolKey])
}

// codec returns the module whose packets a client uses to log in and to subscribe.
func (v version) codec() string {
	return phrase.Either(v == version311, "github.com/eclipse/paho.mqtt.golang", "github.com/eclipse/paho.golang")
}

// dialAs opens a connection in one version of MQTT.
func dialAs(ctx context.Context, v version, t *driver.Trial, s *driver.Server, hooks connHooks) (_ *conn, err error) {
	c := &conn{version: v, hooks: hooks, qos: qos(t), inFlight: map[uint16]*driver.Answer{}, unreleased: map[uint16]bool{}}
	if hooks.session.unreleased != nil {
		c.unreleased = hooks.session.unreleased
	}
	seconds, _ := keepAlive(t) // Promise has checked it
	id := cmp.Or(hooks.session.clientID, newClientID(t))
	connect, err := v.connectPacket(s, id, hooks.session, seconds, receiveMaximum(t))
	if err != nil {
		return nil, err
	}
	c.Conn, err = socket.Dial(ctx, t, s, func(ctx context.Context, conn *socket.Conn) error {
		if err := conn.Secure(ctx, s); err != nil {
			return err
		}
		return conn.Ask(ctx, connect, c.handleConnack)
	})
	if err != nil {
		return nil, err
	}
	if c.quota = min(c.limits.sendQuota(), maxInFlight); v == version311 {
		c.quota = sendQuota311(t)
	} else if own := sendQuota5(t); own < c.quota {
		c.quota = own
	} else if c.quota < maxInFlight && c.qos > 0 {
		s.NoteWindow(serverWindow(t, c.quota))
	}
	if hooks.idle {
		c.Idle()
	}
	if hooks.protocol != nil {
		c.Start(hooks.protocol(c))
	} else {
		c.Start(c)
	}
	if seconds = optional.Or(c.limits.keepAlive, seconds); seconds > 0 {
		c.KeepAlive(time.Duration(seconds) * time.Second / 2)
	}
	return c, nil
}

func (v version) connectPacket(s *driver.Server, id string, session sessionRequest, keepAlive, receiveMaximum uint16) (_ []byte, err error) {
	var b bytes.Buffer
	if v == version5 {
		p := packets.Connect{
			ProtocolName: "MQTT", ProtocolVersion: 5, ClientID: id, CleanStart: !session.resume, KeepAlive: keepAlive,
			Username: s.User, UsernameFlag: s.User != "", Password: []byte(s.Password), PasswordFlag: s.Password != "",
			Properties: &packets.Properties{ReceiveMaximum: &receiveMaximum, SessionExpiryInterval: optional.NonZero(session.expiry)},
		}
		_, err = p.WriteTo(&b)
	} else {
		p := packets311.NewControlPacket(packets311.Connect).(*packets311.ConnectPacket)
		p.ProtocolName, p.ProtocolVersion = "MQTT", 4
		p.ClientIdentifier, p.CleanSession, p.Keepalive = id, session.expiry == 0, keepAlive
		// A password needs a user name (section 3.1.2.9). Servers that take a token as the password ignore the name.
		p.Username, p.UsernameFlag = cmp.Or(s.User, "latencydemo"), s.User != "" || s.Password != ""
		p.Password, p.PasswordFlag = []byte(s.Password), s.Password != ""
		err = p.Write(&b)
	}
	return b.Bytes(), err
}

// handleConnack takes the answer to CONNECT. An error includes the server's reason, if it gave one.
func (c *conn) handleConnack(data []byte) (int, error) {
	if data[0]>>typeShift != packets.CONNACK {
		// The alert of a port with TLS is such an answer, and counts as hanging up.
		return 0, fmt.Errorf("the server did not answer CONNECT with CONNACK: %w", io.ErrUnexpectedEOF)
	}
	p, err := cutPacket(data)
	switch {
	case len(p.whole) == 0:
	case c.version == version5:
		c.limits, err = readConnack5(p)
	default:
		err = readConnack311(p)
	}
	const sessionPresentFlag = 1
	c.sessionPresent = len(p.body) > 0 && p.body[0]&sessionPresentFlag != 0
	return len(p.whole), err
}

func readConnack5(p packet) (serverLimits, error) {
	content, _ := decode(p.whole)
	connack, ok := content.(*packets.Connack)
	// The return codes of 3.1.1 are no reason codes of MQTT 5. Some servers send one in a packet that has properties.
	if !ok || connack.ReasonCode != packets.ConnackSuccess && connack.ReasonCode < minErrorCode {
		return serverLimits{}, fmt.Errorf("%w: %w", errOlderConnack, socket.Garbled(p.whole))
	}
	if told := connack.Properties; connack.ReasonCode == packets.ConnackSuccess {
		return limitsOf(told), nil
	}
	refusal := newRefusal("refused the client", connack.ReasonCode, connack.Properties, connack.Reason())
	login := fmt.Errorf("%w: %s (reason code 0x%02X)", driver.ErrLogin, refusal.reason, refusal.code)
	switch refusal.code {
	case packets.ConnackBadUsernameOrPassword:
		return serverLimits{}, login
	case packets.ConnackNotAuthorized:
		return serverLimits{}, &driver.AmbiguousLoginError{Err: login, Hint: idHint}
	case packets.ConnackInvalidClientID:
		return serverLimits{}, &driver.HintError{Err: refusal, Hint: invalidIDHint}
	case packets.ConnackServerUnavailable, packets.ConnackServerBusy, packets.ConnackQuotaExceeded, packets.ConnackConnectionRateExceeded:
		return serverLimits{}, fmt.Errorf("%w: %w", driver.ErrBusy, refusal)
	}
	return serverLimits{}, refusal
}

func readConnack311(p packet) error {
	if len(p.body) < 2 {
		return socket.Garbled(p.whole)
	}
	code := p.body[1] // behind the flags
	if code == packets311.Accepted {
		return nil
	}
	reason := fmt.Errorf("%w (return code %d)", cmp.Or(packets311.ConnErrors[code], errors.New("no reason")), code)
	refusal := fmt.Errorf("the server refused the client: %w", reason)
	switch code {
	case packets311.ErrRefusedBadUsernameOrPassword:
		return fmt.Errorf("%w: %w", driver.ErrLogin, reason)
	case packets311.ErrRefusedNotAuthorised:
		return &driver.AmbiguousLoginError{Err: fmt.Errorf("%w: %w", driver.ErrLogin, reason), Hint: idHint}
	case packets311.ErrRefusedIDRejected:
		return &driver.HintError{Err: refusal, Hint: invalidIDHint}
	case packets311.ErrRefusedServerUnavailable:
		return fmt.Errorf("%w: %w", driver.ErrBusy, reason)
	}
	return refusal
}

const (
	idHint        = "if the server goes by client IDs, give --system-set " + setIDPrefix + "=PREFIX"
	invalidIDHint = "choose how the IDs begin with --system-set " + setIDPrefix + "=PREFIX; every server must take up to 11 letters and digits"
)

// usualIDPrefix gives an identifier that every server must accept: at most 23 letters and digits (section 3.1.3.1 in both versions).
const usualIDPrefix = "latencydemo"

func newClientID(t *driver.Trial) string { return clientID(t, rand.Text()) }

// clientID takes 60 bits from letters in base32, however long the prefix is: a server throws out a client whose identifier another uses.
func clientID(t *driver.Trial, letters string) string {
	const unique = 12
	return cmp.Or(t.Set[setIDPrefix], usualIDPrefix) + letters[:unique]
}
