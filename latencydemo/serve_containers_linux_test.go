package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/enginetest"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/internal/exit"
)

const publishedNATS = " -p 127.0.0.1:{port}:4222 nats-server:test -js -sd /data"

// servedRun is a latencydemo that starts JetStream in containers, as a user without root.
type servedRun struct {
	cmd            *exec.Cmd
	dir            string
	stdout, stderr bytes.Buffer
	before         []string // see holdings
}

func serveInContainers(t *testing.T, serve string, flags ...string) *servedRun {
	t.Helper()
	enginetest.Image(t, "nats-server")
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	args := []string{"--system=jetstream", "--awake=off", "--ready-timeout=1m", "--json=-", "--serve", serve}
	r := &servedRun{cmd: exec.CommandContext(t.Context(), self, append(args, flags...)...)}
	r.cmd.Env, r.cmd.Stdout, r.cmd.Stderr = commandEnv(t), &r.stdout, &r.stderr
	r.dir = enginetest.WithoutRoot(t, r.cmd)
	r.cmd.SysProcAttr.Setpgid = true
	if err := os.CopyFS(r.dir, os.DirFS("testdata/cluster")); err != nil {
		t.Fatal(err)
	}
	r.before = r.holdings(t)
	if err := r.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return r
}

// holdings lists all that a run must leave as it was.
func (r *servedRun) holdings(t *testing.T) []string {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(r.dir, "latencydemo-se*"))
	return append(files, enginetest.Docker(t, "ps", "--all", "--format={{.Names}} {{.State}}"),
		enginetest.Docker(t, "network", "ls", "--quiet"), enginetest.Docker(t, "volume", "ls", "--quiet"))
}

func (r *servedRun) finish(t *testing.T, want int) {
	t.Helper()
	if err := r.cmd.Wait(); r.cmd.ProcessState.ExitCode() != want {
		t.Errorf("%v, want exit code %d\n%s", err, want, &r.stderr)
	}
	if diff := cmp.Diff(r.before, r.holdings(t)); diff != "" {
		t.Errorf("(-before +after):\n%s", diff)
	}
}

// waitForTest holds a command until the file goes that awaitCommand returns.
const waitForTest = "touch waiting; while [ -e waiting ]; do sleep 0.05; done"

func (r *servedRun) awaitCommand(t *testing.T) (file string) {
	t.Helper()
	file = filepath.Join(r.dir, "waiting")
	pollUntil(t, "the command", func() bool { _, err := os.Stat(file); return err == nil })
	return file
}

func pollUntil(t *testing.T, what string, done func() bool) {
	t.Helper()
	for began, tick := time.Now(), time.Tick(50*time.Millisecond); !done(); <-tick {
		if time.Since(began) > time.Minute {
			t.Fatalf("waited in vain for %s", what)
		}
	}
}

func TestServedContainersEndWithTheTrial(t *testing.T) {
	racetest.Only(t, racetest.Containers)
	const allBound = `--setup=for c in $LATENCYDEMO_CONTAINERS; do docker exec $c grep Cpus_allowed_list /proc/1/status; done >bound`
	for _, tt := range []struct {
		name, serve string
		nodes       int
	}{
		{"attached", "docker run --rm" + publishedNATS, 1},
		{"detached", "exec docker run -d --restart always" + publishedNATS, 1},
		{"terminal", "docker container run --rm -it" + publishedNATS, 1},
		{"shell", `docker run -p 127.0.0.1:{port}:4222 --entrypoint sh nats-server:test -c 'nats-server -js; true'`, 1},
		{"other user", "docker run --rm -u 1001 -v {dir}:/data" + publishedNATS, 1},
		{"name used twice", "docker run --rm --name nats shell true && docker run --rm --name nats" + publishedNATS, 1},
		{"full path", "$TEST_ENGINE/bin/docker run" + publishedNATS, 1},
		{"compose", "docker compose up", 3},
		{"compose detached", "docker-compose up -d", 3},
		{"script", "sh nodes.sh docker run -d --network host nats-server:test", 3},
	} {
		t.Run(tt.name, func(t *testing.T) {
			flags := []string{"--cpus=broker=0", allBound, fmt.Sprint("--system-set=replicas=", tt.nodes)}
			r := serveInContainers(t, tt.serve, append(flags, shortRun...)...)
			r.finish(t, exit.Valid)
			bound, _ := os.ReadFile(filepath.Join(r.dir, "bound"))
			if diff := cmp.Diff(strings.Repeat("Cpus_allowed_list:\t0\n", tt.nodes), string(bound)); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
			if f := r.record(t).Findings.First(finding.CodeNeededKill, finding.CodeUncleanExit, finding.CodeLeftRunning); f.Found() {
				t.Errorf("a sound server got the blame: %s", f.Text)
			}
		})
	}
}

func (r *servedRun) record(t *testing.T) *runrecord.Record {
	t.Helper()
	record, err := runrecord.Parse(r.stdout.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	return record
}

// The stream is in the container's own files, so a new container would have lost it.
func TestKilledContainersComeBack(t *testing.T) {
	racetest.Only(t, racetest.Containers)
	for name, serve := range map[string]string{
		"attached": "docker run --rm --name nats" + publishedNATS,
		"detached": "docker network create n && docker run -d --network n" + publishedNATS,
		"compose":  "docker compose up",
	} {
		t.Run(name, func(t *testing.T) {
			serveInContainers(t, serve, "--rate=100", "--fault=kill").finish(t, exit.Valid)
		})
	}
}

func TestContainersGoAfterASignal(t *testing.T) {
	racetest.Only(t, racetest.Containers)
	for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGKILL} {
		r := serveInContainers(t, "docker run -d -u 1001 -v {dir}:/data"+publishedNATS, "--rate=100", "--duration=2m")
		pollUntil(t, "a stream", func() bool {
			streams, _ := filepath.Glob(filepath.Join(r.dir, "*/data/jetstream/*/streams/*"))
			return len(streams) > 0
		})
		if err := syscall.Kill(-r.cmd.Process.Pid, signal); err != nil {
			t.Fatal(err)
		}
		_ = r.cmd.Wait()
		pollUntil(t, fmt.Sprint("the clean-up after ", signal), func() bool { return slices.Equal(r.before, r.holdings(t)) })
	}
}

// The stranger has the same image, appears while the command starts, and even mounts its directory.
func TestContainerOfAStrangerIsLeftAlone(t *testing.T) {
	racetest.Only(t, racetest.Containers)
	serve := waitForTest + "; docker run" + publishedNATS
	r := serveInContainers(t, serve, "--cpus=broker=0", "--rate=100", "--fault=kill")
	waiting := r.awaitCommand(t)
	stranger := enginetest.Start(t, "--volume", r.dir+":/data", "nats-server:test")
	state := func() string {
		return enginetest.Docker(t, "inspect", "--format={{json .State}} {{json .HostConfig}}", stranger)
	}
	want := state()
	_ = os.Remove(waiting)
	_ = os.Remove(r.awaitCommand(t)) // after the kill
	if err := r.cmd.Wait(); err != nil {
		t.Errorf("%v\n%s", err, &r.stderr)
	}
	if diff := cmp.Diff(want, state()); diff != "" {
		t.Errorf("(-before +after):\n%s", diff)
	}
}

func TestFailuresOfContainersAreNamed(t *testing.T) {
	racetest.Only(t, racetest.Containers)
	enginetest.Start(t, "--label=com.docker.compose.project=taken", enginetest.Shell, "sleep", "600")
	for _, tt := range []struct {
		serve, setup, want string
		code               int
	}{
		{"docker run --rm -m 8m --memory-swap 8m shell dd if=/dev/zero of=/dev/null bs=64M count=1", "true", "killed for lack of memory", exit.Usage},
		{"docker run -d --rm shell sh -c 'echo the cause; exit 3'", "true", "exit code 3: the cause", exit.Usage},
		{"docker compose -p taken up", "true", "the project taken has containers already", exit.Usage},
		{"docker run -d --name side shell sleep 600; docker run" + publishedNATS, "docker kill side; docker run -d shell sleep 600",
			"exit code 137 of the container side", exit.Invalid},
	} {
		t.Run(tt.want, func(t *testing.T) {
			r := serveInContainers(t, tt.serve, append([]string{"--setup=" + tt.setup}, shortRun...)...)
			r.finish(t, tt.code)
			if said := strings.Join(strings.Fields(r.stderr.String()+r.stdout.String()), " "); !strings.Contains(said, tt.want) {
				t.Errorf("it has said:\n%s", &r.stderr)
			}
		})
	}
}

// matrix once checked its cases against the built-in server, which cannot have replicas.
func TestGatePlansAServedCluster(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	const target = "system: jetstream\nserve: exit 7\n"
	gate := exec.CommandContext(t.Context(), racetest.Command(t, "matrix"), "ab", "--bin", racetest.Command(t, "latencydemo"),
		"--base-target", writeTarget(t, t.TempDir(), target), "--head-target", writeTarget(t, t.TempDir(), target),
		"--system-set=replicas=3", "--rate=100")
	gate.Dir, gate.Env = t.TempDir(), append(os.Environ(), racetest.OwnLock(t.TempDir()))
	if out, _ := gate.CombinedOutput(); !strings.Contains(string(out), "exit code 7") {
		t.Errorf("the command of the server has not run:\n%s", out)
	}
}

// The first node accepts clients long before the stream can be created.
func TestScriptStartsACluster(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	serve := "test {port9} = $LATENCYDEMO_PORT9 && sh testdata/cluster/nodes.sh " + servertest.Path(t, "nats-server", "scripts/tool nats-server")
	flags := []string{"--system=jetstream", "--system-set=replicas=3", "--ready-timeout=1m", "--serve", serve}
	start(t, append(flags, shortRun...)...).finish(t, exit.Valid)
}
