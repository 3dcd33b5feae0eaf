package wire

import "errors"

// ErrMalformed matches (with errors.Is) every error about the content of a frame body. Such an error
// is recoverable: the frame has been read completely, so the stream can continue with the next frame.
var ErrMalformed = errors.New("malformed")

// The kinds of malformed content. Each matches ErrMalformed.
var (
	// ErrShort means that the input ends before a field is complete.
	ErrShort error = &malformed{"too short"}
	// ErrTrailing means that bytes remain after the last field.
	ErrTrailing error = &malformed{"trailing bytes"}
	// ErrCount means that a batch declares more items than the remaining bytes can hold.
	ErrCount error = &malformed{"count exceeds the bytes that follow"}
	// ErrValue means that a field has an invalid value, such as ack mode 7.
	ErrValue error = &malformed{"bad value"}
	// ErrSyntax means that a JSON message is not valid JSON, not UTF-8 or not an object.
	ErrSyntax error = &malformed{"bad JSON"}
	// ErrMissingField means that a JSON message lacks a required field.
	ErrMissingField error = &malformed{"missing field"}
	// ErrUnknownType means that the protocol has no JSON message of this type.
	ErrUnknownType error = &malformed{"unknown message type"}
)

// Errors in a frame header. ErrMagic, ErrVersion and ErrFrameTooLarge are fatal for the stream, because
// the start of the next frame is unknown.
var (
	ErrMagic         = errors.New("bad frame magic")
	ErrVersion       = errors.New("unsupported frame version")
	ErrFrameTooLarge = errors.New("frame too large")
	// ErrUnsupportedFlags means that the flags contain unknown bits or an invalid combination. The
	// body can be skipped, so the stream remains usable.
	ErrUnsupportedFlags = errors.New("unsupported frame flags")
)

// ErrTooLong means that a value does not fit its length field, or that a frame exceeds the size limit.
var ErrTooLong = errors.New("too long")

// malformed is an error that matches ErrMalformed without repeating its text, because callers add a
// prefix such as "malformed publish batch: ".
type malformed struct{ text string }

func (e *malformed) Error() string        { return e.text }
func (e *malformed) Is(target error) bool { return target == ErrMalformed }
