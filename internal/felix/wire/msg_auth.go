package wire

// This file defines the JSON messages that open a QUIC stream. The client authenticates, and both
// sides state which frame flags they support:
//
//	client: {"type":"auth","tenant_id":"t1","token":"...","client_flags":63}
//	broker: {"type":"auth_ok","server_flags":63}

const (
	typeAuth   = "auth"
	typeAuthOK = "auth_ok"
)

// Auth identifies a client to the broker. It is the first frame on every stream that a client opens.
type Auth struct {
	TenantID string
	Token    string // JWT
	// ClientFlags are the frame flags that the client supports. Nil means OriginalV1Flags.
	ClientFlags *Flags
	// Notices asks for the extensions that PublishReceipt and AuthOK.ChecksStreams describe.
	Notices bool
	// Series makes the broker execute no request of an earlier stream after one of this stream.
	Series Series
	// Joins asks for the extension that PublishJoined describes.
	Joins bool
	// Heartbeats offers to answer heartbeats on this connection, which are QUIC datagrams. Package transport has their format.
	Heartbeats bool
	// Resumes asks the broker to keep what a new connection needs to go on with this stream's Series, and with that of each of its
	// subscriptions. PublishReceipt and EventReceipt describe the extension.
	Resumes bool
	// Client is a random name, the same on all connections of a client that resumes, and at most MaxSeriesName bytes long. Those
	// that it has lost then do not count against a new one.
	Client string
	// Refusals, unless it is nil, says that this stream goes on with the publishes of its Series. It is what a RefusalReceipt
	// would say.
	Refusals *uint64
}

// Type returns "auth".
func (Auth) Type() string { return typeAuth }

func (m Auth) appendFields(dst []byte) []byte {
	dst = appendTextField(dst, fieldTenantID, m.TenantID)
	dst = appendTextField(dst, fieldToken, m.Token)
	if m.ClientFlags != nil {
		dst = appendUintField(dst, fieldClientFlags, uint64(*m.ClientFlags))
	}
	dst = m.Series.appendFields(dst)
	dst = appendOptBoolField(dst, fieldNotices, m.Notices)
	dst = appendOptBoolField(dst, fieldJoins, m.Joins)
	dst = appendOptBoolField(dst, fieldHeartbeats, m.Heartbeats)
	dst = appendOptBoolField(dst, fieldResumes, m.Resumes)
	dst = appendOptTextField(dst, fieldClient, m.Client)
	return appendOptUintField(dst, fieldRefusals, m.Refusals)
}

func parseAuth(d *decoder) Auth {
	m := Auth{TenantID: d.text(fieldTenantID), Token: d.text(fieldToken), Notices: d.optBool(fieldNotices)}
	m.Series, m.Joins, m.Client = parseSeries(d), d.optBool(fieldJoins), d.optText(fieldClient)
	m.Heartbeats, m.Resumes, m.Refusals = d.optBool(fieldHeartbeats), d.optBool(fieldResumes), d.optUint64(fieldRefusals)
	if d.has(fieldClientFlags) {
		flags := d.flags(fieldClientFlags)
		m.ClientFlags = &flags
	}
	return m
}

// AuthOK is the broker's reply to an accepted Auth that has ClientFlags. An Auth without
// ClientFlags is answered with the plain [OK] message instead.
type AuthOK struct {
	// ServerFlags are the frame flags that the broker supports.
	ServerFlags Flags
	// Join answers Auth.Joins.
	Join JoinLimits
	// ChecksStreams answers Auth.Notices. The broker then takes a binary publish with a request id and no payloads as a
	// question: it publishes nothing, and its ack has the refusal that a message for the same stream would get, if any.
	ChecksStreams bool
	// Heartbeats accepts Auth.Heartbeats. Both ends then send them.
	Heartbeats bool
	// Life grants Auth.Resumes, unless it is "". It is that of Subscribed.
	Life string
	// Stopping says that the broker has begun to stop. It serves the stream only to let the client go on with what it had.
	Stopping bool
	// ExpiresMs answers Auth.Notices, unless the token never expires. After so long, the broker ends the stream and its
	// subscriptions, if the connection has shown no token of the tenant that lasts longer.
	ExpiresMs uint64
	// Renews says that the broker also takes such a token in datagrams, which flow control does not hold up. The client sends the frame
	// of an Auth as a request of package transport, and the reply is the frame of an AuthOK with ExpiresMs, or of an Error.
	Renews bool
}

// MessageExpired is the Error with which the broker ends a stream whose token has expired.
const MessageExpired = "the token has expired"

// Type returns "auth_ok".
func (AuthOK) Type() string { return typeAuthOK }

func (m AuthOK) appendFields(dst []byte) []byte {
	dst = m.Join.appendFields(appendUintField(dst, fieldServerFlags, uint64(m.ServerFlags)))
	dst = appendOptBoolField(dst, fieldChecksStreams, m.ChecksStreams)
	dst = appendOptBoolField(dst, fieldHeartbeats, m.Heartbeats)
	dst = appendOptBoolField(appendOptCountField(dst, fieldExpiresMs, m.ExpiresMs), fieldRenews, m.Renews)
	return appendOptBoolField(appendOptTextField(dst, fieldLife, m.Life), fieldStopping, m.Stopping)
}

func parseAuthOK(d *decoder) AuthOK {
	return AuthOK{
		ServerFlags:   d.flags(fieldServerFlags),
		Join:          parseJoinLimits(d),
		ChecksStreams: d.optBool(fieldChecksStreams),
		Heartbeats:    d.optBool(fieldHeartbeats),
		Life:          d.optText(fieldLife),
		Stopping:      d.optBool(fieldStopping),
		ExpiresMs:     d.optCount(fieldExpiresMs),
		Renews:        d.optBool(fieldRenews),
	}
}
