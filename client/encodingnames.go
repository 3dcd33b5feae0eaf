package client

import "felix/internal/wire"

// Encoding is the format in which a Publisher sends batches of messages to the broker.
type Encoding uint8

const (
	// EncodingBinary sends binary batches, or JSON where the broker cannot decode the binary form.
	EncodingBinary Encoding = iota
	// EncodingJSON sends JSON messages: publish for one payload, publish_batch for several.
	EncodingJSON
)

var encodingNames = enumNames[Encoding]{
	kind: "encoding",
	names: []string{
		EncodingBinary: "binary",
		EncodingJSON:   "json",
	},
}

// ParseEncoding returns the Encoding with this name. Its error lists the valid names.
func ParseEncoding(name string) (Encoding, error) { return encodingNames.parse(name) }

// String returns the name that ParseEncoding accepts.
func (e Encoding) String() string { return encodingNames.nameOf(e) }

// MarshalText implements encoding.TextMarshaler.
func (e Encoding) MarshalText() ([]byte, error) { return []byte(e.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (e *Encoding) UnmarshalText(text []byte) (err error) {
	*e, err = ParseEncoding(string(text))
	return err
}

// useJSON reports whether a batch must be sent as JSON, either because Config.Encoding says so or
// because the broker does not support the required binary frame.
func (w *worker) useJSON(acked bool) bool {
	need := wire.FlagPublish
	if acked {
		need |= wire.FlagAcked
	}
	return w.publisher.cfg.Encoding == EncodingJSON || !w.flags.Has(need)
}
