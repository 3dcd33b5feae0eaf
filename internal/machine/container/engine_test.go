package container_test

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"felix/internal/machine/container"
	"felix/internal/testkit/enginetest"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
)

func TestRunningContainer(t *testing.T) {
	racetest.Only(t, racetest.Containers)
	port := servertest.FreePort(t)
	id := enginetest.Start(t, "--name", "limited", "--cpus", "0.5", "--cpuset-cpus", "0", "--memory", "64m",
		"--publish", fmt.Sprintf("127.0.0.1:%d:80", port), enginetest.Shell, "sleep", "600")
	all, err := container.Running(t.Context())
	i := slices.IndexFunc(all, func(c container.Container) bool { return c.Publishes("tcp", net.IPv4(127, 0, 0, 1), port) })
	if i < 0 {
		t.Fatalf("Running = %+v, %v; want one that publishes port %d", all, err, port)
	}
	field := func(name string) string { return enginetest.Docker(t, "inspect", "--format", "{{"+name+"}}", id) }
	pid, _ := strconv.Atoi(field(".State.Pid"))
	want := container.Container{
		Engine: all[i].Engine, ID: id, Name: "limited", Image: enginetest.Shell, Digest: field(".Image"), PID: pid, Running: true,
		IPs:    []string{field(".NetworkSettings.Networks.bridge.IPAddress")},
		Ports:  []container.Port{{Proto: "tcp", HostIP: "127.0.0.1", HostPort: port, Port: 80}},
		Limits: container.Limits{CPUs: 0.5, CPUSet: "0", MemoryBytes: 64 << 20},
	}
	if diff := cmp.Diff(want, all[i], cmpopts.IgnoreUnexported(want)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
