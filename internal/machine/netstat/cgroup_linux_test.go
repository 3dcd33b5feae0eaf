package netstat

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"
)

func TestListenerMessagesOfAnyLength(t *testing.T) {
	random, native := rand.New(rand.NewPCG(1, 2)), binary.NativeEndian
	attribute := func(message []byte, kind uint16, value []byte) []byte {
		message = native.AppendUint16(native.AppendUint16(message, uint16(4+len(value))), kind)
		return append(append(message, value...), make([]byte, -len(value)&3)...)
	}
	for range 100 {
		inode, id := random.Uint32(), random.Uint64()
		message := native.AppendUint32(make([]byte, 68), inode)
		for range random.IntN(4) {
			message = attribute(message, uint16(random.IntN(21)), make([]byte, random.IntN(20)))
		}
		message = attribute(message, 21, native.AppendUint64(nil, id))
		if gotInode, gotID := parseListener(message); gotInode != inode || gotID != id {
			t.Fatalf("%x: inode %d and cgroup %d, want %d and %d", message, gotInode, gotID, inode, id)
		}
		for n := range message {
			if _, got := parseListener(message[:n]); got != 0 {
				t.Fatalf("%x: cgroup %d in a message that was cut", message[:n], got)
			}
		}
	}
}
