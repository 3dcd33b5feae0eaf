package noise

import (
	"fmt"
	"os"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

// With appendfsync always, the kernel's work for the syncs of Redis made every trial noisy.
func TestDiskWorkForTheServerIsNoNoise(t *testing.T) {
	const pages, kernel, user = 2000, 2, 1
	for _, tt := range []struct {
		name, thread string
		parent       int
		counted      *int64 // pages of the server
		stores       bool
		neighbour    int // its ticks
		want         float64
	}{
		{"a worker completes the syncs", "kworker/0:1H-kblockd", kernel, new(int64(pages)), true, 0, 0},
		{"the journal", "jbd2/vda1-8", kernel, new(int64(pages)), true, 0, 0},
		{"a neighbour computes", "jbd2/vda1-8", kernel, new(int64(pages)), true, 30, 0.3},
		{"a neighbour writes three quarters", "jbd2/vda1-8", kernel, new(int64(pages / 4)), true, 0, 0.15},
		{"the server writes nothing", "jbd2/vda1-8", kernel, new(int64(0)), true, 0, 0.2},
		{"a server of another user stores", "jbd2/vda1-8", kernel, nil, true, 10, 0.1},
		{"a server of another user does not", "jbd2/vda1-8", kernel, nil, false, 0, 0.2},
		{"another thread of the kernel", "kswapd0", kernel, new(int64(pages)), true, 0, 0.2},
		{"a program with such a name", "xfsdump", user, new(int64(pages)), true, 0, 0.2},
	} {
		synctest.Test(t, func(t *testing.T) {
			root := fstest.MapFS{"proc/2/stat": {Data: []byte("2 (kthreadd) S 0")}}
			write := func(name, format string, args ...any) {
				root[name] = &fstest.MapFile{Data: fmt.Appendf(nil, format, args...)}
			}
			at := func(second int) { // in each, the server runs for 40 ticks and the thread for 20
				busy := 60 + tt.neighbour
				write("proc/stat", "cpu  %[1]s\ncpu0 %[1]s\n", fmt.Sprintf("%d 0 0 %d 0 0 0 0 0 0", busy*second, (100-busy)*second))
				write("proc/14/stat", "14 (%s) S %d 0 0 0 0 0 0 0 0 0 0 %d", tt.thread, tt.parent, 20*second)
				write("proc/vmstat", "nr_dirty 7\nnr_dirtied %d\nnr_written 9\n", pages*second)
			}
			at(1)
			s := startNoise(root)
			time.Sleep(time.Second)
			at(2)
			if tt.counted != nil {
				*tt.counted *= int64(os.Getpagesize())
			}
			trial := Trial{Programs: []Program{{CPUs: []int{0}, RunNs: 0.4e9}}, WrittenBytes: WrittenBy(tt.counted, tt.stores)}
			if diff := cmp.Diff(tt.want, *s.Stop().During(trial).OthersCPU); diff != "" {
				t.Errorf("%s: the share of others (-want +got):\n%s", tt.name, diff)
			}
		})
	}
}

func TestALineInALogExcusesNoBusyWorker(t *testing.T) {
	page := int64(os.Getpagesize())
	if got := time.Duration(DiskWork{ThreadsNs: 1e9, WrittenBytes: page}.NsFor(page)); got > time.Millisecond {
		t.Errorf("%v are due to one page", got)
	}
}
