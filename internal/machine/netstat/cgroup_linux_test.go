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
		if got := parseInetSocket(message); got.Inode != inode || got.Cgroup != id {
			t.Fatalf("%x: inode %d and cgroup %d, want %d and %d", message, got.Inode, got.Cgroup, inode, id)
		}
		noise := make([]byte, 72+random.IntN(40))
		for i := range noise {
			noise[i] = []byte{0, 0, 1, inetInfo, inetMemory, 8, inetCgroup}[random.IntN(7)]
		}
		parseInetSocket(noise) // a newer kernel may answer otherwise, which must cause no panic
		for n := range message {
			if got := parseInetSocket(message[:n]).Cgroup; got != 0 {
				t.Fatalf("%x: cgroup %d in a message that was cut", message[:n], got)
			}
		}
	}
}
