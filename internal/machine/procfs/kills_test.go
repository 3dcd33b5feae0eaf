package procfs

import (
	"testing"
	"testing/fstest"
)

func TestKillsOfACgroup(t *testing.T) {
	root := fstest.MapFS{
		"sys/fs/cgroup/memory/docker/x/memory.oom_control":        {Data: []byte("oom_kill_disable 0\nunder_oom 0\noom_kill 1\n")},
		"sys/fs/cgroup/system.slice/docker-x.scope/memory.events": {Data: []byte("max 40\noom 3\noom_kill 2\noom_group_kill 0\n")},
	}
	for memberships, want := range map[string]int64{
		"4:memory:/docker/x\n1:cpu:/\n0::/docker/x\n": 1,
		"0::/system.slice/docker-x.scope\n":           2,
		"0::/gone\n":                                  0,
		"":                                            0,
	} {
		if got, known := KillCounterOf([]byte(memberships)).Read(root); got != want || known != (want > 0) {
			t.Errorf("%q: %d kills, known: %t; want %d", memberships, got, known, want)
		}
	}
}
