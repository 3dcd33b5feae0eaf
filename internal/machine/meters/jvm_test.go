package meters

import (
	"strings"
	"testing"
	"testing/fstest"
)

func TestJavaHeapBytes(t *testing.T) {
	for command, want := range map[string]int64{
		"redis-server -Xmx1G":                     0,
		"/usr/bin/java -Xms1G -Xmx1G kafka.Kafka": 1 << 30,
		"java -Xmx2g -Xmx512m -jar broker.jar":    512 << 20,
		"java -Xmx4096":                           4096,
		"java -jar broker.jar":                    UnknownHeap,
		"java -Xmx":                               UnknownHeap,
		"java -Xmx99999999999999g":                UnknownHeap,
	} {
		root := fstest.MapFS{"proc/7/cmdline": {Data: []byte(strings.ReplaceAll(command, " ", "\x00"))}}
		if got := JavaHeapBytes(root, []int{7, 8}); got != want {
			t.Errorf("%s: got %d, want %d", command, got, want)
		}
	}
}
