package procfs

import (
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
)

func TestMemoryRoomOf(t *testing.T) {
	ofMachine := MemoryRoom{Size: 8 << 10, Free: 4 << 10}
	for _, tt := range []struct {
		name, memberships string
		files             map[string]string
		want              MemoryRoom
	}{
		{"v2 without a limit", "0::/a\n", map[string]string{"a/memory.max": "max\n"}, ofMachine},
		{"v1 without a limit", "3:memory:/a\n", map[string]string{"memory/a/memory.limit_in_bytes": "9223372036854771712\n"}, ofMachine},
		{"a limit beyond the machine", "0::/a\n", map[string]string{"a/memory.max": "100000\n"}, ofMachine},
		{"v2, of the pod", "0::/pod/a\n", map[string]string{
			"pod/memory.max": "1000\n", "pod/memory.current": "990\n", "pod/memory.stat": "anon 690\nactive_file 100\ninactive_file 200\n",
		}, MemoryRoom{1000, 310, true}},
		{"v1", "3:memory:/a\n0::/\n", map[string]string{
			"memory/a/memory.limit_in_bytes": "1000\n", "memory/a/memory.usage_in_bytes": "900\n", "memory/a/memory.stat": "total_inactive_file 50\n",
		}, MemoryRoom{1000, 150, true}},
	} {
		root := fstest.MapFS{"proc/7/cgroup": {Data: []byte(tt.memberships)}, "proc/meminfo": {Data: []byte("MemTotal: 8 kB\nMemAvailable: 4 kB\n")}}
		for name, text := range tt.files {
			root[CgroupMount+"/"+name] = &fstest.MapFile{Data: []byte(text)}
		}
		got, _ := MemoryRoomOf(root, 7)
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}
