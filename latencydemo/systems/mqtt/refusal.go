package mqtt

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/eclipse/paho.golang/packets"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/socket"
)

// minErrorCode is the lowest MQTT 5 reason code that indicates a failure.
const minErrorCode = 0x80

// errAckLost is part of the outcome of a publish that the server has not answered.
var errAckLost = errors.New("the connection ended before the ack")

// publishRefusal returns the outcome of a publish whose answer has an error code.
func publishRefusal(answer packet) error {
	const what = "refused a publish"
	refusal := &refusalError{what: what, code: answer.body[idBytes]}
	content, _ := decode(answer.whole) // the code holds even if the rest cannot be read
	switch p := content.(type) {
	case *packets.Puback:
		refusal = newRefusal(what, p.ReasonCode, p.Properties, p.Reason())
	case *packets.Pubrec:
		refusal = newRefusal(what, p.ReasonCode, p.Properties, p.Reason())
	case *packets.Pubcomp:
		refusal = newRefusal(what, p.ReasonCode, p.Properties, p.Reason())
	}
	return &driver.PublishError{Cause: refusal.Error(), Refused: true, Err: refusal}
}

// disconnection returns the reason in the server's DISCONNECT.
func disconnection(p packet) error {
	const what = "disconnected the client"
	if len(p.body) == 0 {
		return &refusalError{what: what}
	}
	content, err := decode(p.whole)
	if d, ok := content.(*packets.Disconnect); ok {
		return newRefusal(what, d.ReasonCode, d.Properties, d.Reason())
	}
	return cmp.Or(err, socket.Garbled(p.whole))
}

// refusalError is a packet in which the server reports a failure.
type refusalError struct {
	what   string // what the server did
	code   byte
	reason string
}

// newRefusal takes the reason from the server's own Reason String. Without one it takes meaning, which is Paho's text for
// the code, up to the explanation that follows a dash.
func newRefusal(what string, code byte, properties *packets.Properties, meaning string) *refusalError {
	reason, _, _ := strings.Cut(meaning, " - ")
	if properties != nil && properties.ReasonString != "" {
		reason = properties.ReasonString
	}
	return &refusalError{what: what, code: code, reason: strings.TrimSuffix(reason, ".")}
}

func (r *refusalError) Error() string {
	return fmt.Sprintf("the server %s: %s (reason code 0x%02X)", r.what, cmp.Or(r.reason, "no reason"), r.code)
}

// lowQoSError reports that the server does not offer the QoS of the trial.
type lowQoSError struct{ granted, wanted byte }

func (e *lowQoSError) Error() string {
	return fmt.Sprintf("the server grants QoS %d, and the run needs QoS %d", e.granted, e.wanted)
}
