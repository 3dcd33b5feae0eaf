package wire

const (
	typeOK    = "ok"
	typeError = "error"
)

// OK is the generic success reply, for requests that have no reply type of their own.
type OK struct{}

// Error reports why a request failed or why the stream is ending. It is a protocol message, not a Go error.
type Error struct {
	Message string
}

// Type returns "ok".
func (OK) Type() string { return typeOK }

// Type returns "error".
func (Error) Type() string { return typeError }

func (OK) appendFields(dst []byte) []byte { return dst }

func (m Error) appendFields(dst []byte) []byte { return appendTextField(dst, fieldMessage, m.Message) }
