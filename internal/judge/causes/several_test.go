package causes_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/causes"
	"felix/internal/record/runrecord"
	_ "felix/internal/testkit/hermetic"
)

func TestAmong(t *testing.T) {
	type trials = []*runrecord.Bottleneck
	disk, cpu := &runrecord.Bottleneck{Code: runrecord.BottleneckServerDisk}, &runrecord.Bottleneck{Code: runrecord.BottleneckServerCPU}
	for _, tt := range []struct {
		trials trials
		want   []string
	}{
		{nil, nil},
		{trials{disk}, []string{"the server's disk"}},
		{trials{disk, nil, nil}, nil},
		{trials{disk, cpu, disk}, []string{"the server's disk (2 of 3 trials)"}},
		{trials{disk, cpu}, []string{"unknown: it was the server's CPU in 1 and the server's disk in 1 of 2 trials"}},
	} {
		if diff := cmp.Diff(tt.want, causes.Among(tt.trials).Lines()); diff != "" {
			t.Errorf("%v (-want +got):\n%s", tt.trials, diff)
		}
	}
}
