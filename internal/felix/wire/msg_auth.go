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
	return appendOptBoolField(dst, fieldJoins, m.Joins)
}

func parseAuth(d *decoder) Auth {
	m := Auth{TenantID: d.text(fieldTenantID), Token: d.text(fieldToken), Notices: d.optBool(fieldNotices)}
	m.Series, m.Joins = parseSeries(d), d.optBool(fieldJoins)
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
}

// Type returns "auth_ok".
func (AuthOK) Type() string { return typeAuthOK }

func (m AuthOK) appendFields(dst []byte) []byte {
	dst = m.Join.appendFields(appendUintField(dst, fieldServerFlags, uint64(m.ServerFlags)))
	return appendOptBoolField(dst, fieldChecksStreams, m.ChecksStreams)
}
