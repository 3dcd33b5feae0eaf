package serverset

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/machine/container"
)

func TestContainerOfACgroup(t *testing.T) {
	id, outer := strings.Repeat("3f", 32), strings.Repeat("a0", 32)
	for cgroups, want := range map[string]string{
		"4:memory:/docker/" + id + "\n0::/\n":                   id,
		"0::/system.slice/docker-" + id + ".scope\n":            id,
		"0::/machine.slice/libpod-" + id + ".scope/container\n": id,
		"0::/docker/" + outer + "/docker/" + id:                 id,
		"0::/machine.slice/libpod-conmon-" + id + ".scope\n":    "",
		"0::/system.slice/docker.service\n":                     "",
	} {
		if got := containerID(cgroups); got != want {
			t.Errorf("containerID(%q) = %q, want %q", cgroups, got, want)
		}
	}
}

func TestStartedContainers(t *testing.T) {
	published := []container.Port{{Proto: "tcp", HostPort: 1, Port: 4222}}
	leader, follower := container.Container{ID: "l", PID: 70, Ports: published}, container.Container{ID: "f", PID: 60}
	type outline struct {
		PID, Nodes, Containers int
		Whole                  bool
	}
	for name, tt := range map[string]struct {
		started []container.Container
		want    outline
	}{
		"the one behind the address comes first": {[]container.Container{follower, leader}, outline{70, 2, 2, true}},
		"an engine in a virtual machine":         {[]container.Container{{ID: "l", Ports: published}}, outline{0, 0, 1, false}},
		"a follower on another host":             {[]container.Container{{ID: "f"}, leader}, outline{70, 1, 2, false}},
	} {
		found := Find(Query{Network: "tcp", Addrs: []string{"127.0.0.1:1"}, Started: Started{Keeper: 50, Containers: tt.started}})
		for _, s := range []Set{found, found.Join(found)} {
			if diff := cmp.Diff(tt.want, outline{s.PID(), len(s.Nodes), len(s.Containers), s.Whole()}); diff != "" {
				t.Errorf("%s (-want +got):\n%s", name, diff)
			}
		}
	}
}
