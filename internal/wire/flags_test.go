package wire_test

import (
	"testing"

	"felix/internal/wire"
)

// The flags of all valid batches.
var (
	publishFlags = []wire.Flags{0x0001, 0x0009}
	eventFlags   = []wire.Flags{0x0002, 0x0022, 0x0004, 0x0024}
)

// TestFlagsOfBatches gives all 65,536 values to both parsers.
func TestFlagsOfBatches(t *testing.T) {
	for i := range 1 << 16 {
		flags := wire.Flags(i)
		_, err := wire.ParsePublishHead(flags, nil)
		checkError(t, publishFlags, flags, err)
		_, err = wire.ParseEventBatch(flags, nil, nil)
		checkError(t, eventFlags, flags, err)
	}
}

func TestFlagsText(t *testing.T) {
	for _, tt := range []struct {
		flags wire.Flags
		want  string
	}{
		{0, "json"},
		{0x0009, "publish|acked"},
		{wire.KnownFlags, "publish|event_per_subscriber|event_shared|acked|publish_ack|event_offsets"},
		{0x8041, "publish|0x8040"},
	} {
		if got := tt.flags.String(); got != tt.want {
			t.Errorf("Flags(0x%04x).String() = %q, want %q", uint16(tt.flags), got, tt.want)
		}
	}
}
