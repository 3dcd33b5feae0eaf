package harm

import (
	"math"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/latencydemo/driver"
)

func TestAVolumeAgainstTheMachine(t *testing.T) {
	m := Machine{Memory: 10e9, Disk: 100e9, Dir: "/tmp"}
	for _, tt := range []struct {
		m    Machine
		v    driver.Volume
		want []string
	}{
		{m, driver.Volume{MemoryBytes: 1e6, DiskBytes: 1e6}, nil},
		{Machine{}, driver.Volume{}, nil},
		{m, driver.Volume{DiskBytes: 50e9}, []string{"the server needs at least 50.0 GB in /tmp (TMPDIR), and this machine can spare 90.0 GB"}},
		{m, driver.Volume{MemoryBytes: 9.5e9}, []string{"refused", "the server needs at least 9.5 GB in memory, and this machine can spare 9.0 GB"}},
		{Machine{Memory: math.Inf(1)}, driver.Volume{MemoryBytes: 590e9}, []string{"the server needs at least 590.0 GB in memory"}},
	} {
		got, err := tt.m.Admit(tt.v, "publish less")
		if err != nil {
			got = append(got, "refused", err.Error())
		}
		if d := cmp.Diff(tt.want, got); d != "" {
			t.Errorf("%+v: %s", tt.v, d)
		}
	}
}
