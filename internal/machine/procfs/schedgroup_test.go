package procfs

import (
	"errors"
	"testing"
	"testing/fstest"
)

func TestSchedulingGroups(t *testing.T) {
	for _, tt := range []struct {
		name, ours, theirs, theirSession, autogroups string
		same                                         bool
	}{
		{"a child", "0::/user", "0::/user", "5", "1", true},
		{"a service", "0::/user", "0::/system/redis", "5", "1", false},
		{"a cgroup below ours", "0::/", "0::/redis", "5", "0", false},
		{"another terminal", "0::/", "0::/", "6", "1", false},
		{"another terminal without autogroups", "0::/", "0::/", "6", "0", true},
		{"version 1", "0::/\n2:cpu,cpuacct:/a", "0::/\n2:cpu,cpuacct:/b", "5", "0", false},
		{"other controllers", "4:memory:/a\n1:cpu:/\n0::/a", "4:memory:/b\n1:cpu:/\n0::/b", "5", "1", true},
	} {
		root := fstest.MapFS{
			"proc/sys/kernel/sched_autogroup_enabled": {Data: []byte(tt.autogroups + "\n")},

			"proc/1/cgroup":    {Data: []byte(tt.ours)},
			"proc/2/cgroup":    {Data: []byte(tt.theirs)},
			"proc/1/autogroup": {Data: []byte("/autogroup-5 nice 0\n")},
			"proc/2/autogroup": {Data: []byte("/autogroup-" + tt.theirSession + " nice 0\n")},
		}
		ours, ourErr := SchedulingGroupOf(root, 1)
		theirs, theirErr := SchedulingGroupOf(root, 2)
		if err := errors.Join(ourErr, theirErr); err != nil || (ours == theirs) != tt.same {
			t.Errorf("%s: %v and %v, %v; want the same: %v", tt.name, ours, theirs, err, tt.same)
		}
	}
}
