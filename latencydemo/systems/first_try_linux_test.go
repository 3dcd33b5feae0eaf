package systems_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
)

// elsewhere starts the command $SERVER in a network of its own, and runs its arguments as nobody in another. Nothing leaves the two.
const elsewhere = `ip link set lo up
	unshare --net sh -c "until ip addr add 10.0.0.2/24 dev far 2>/dev/null; do sleep 0.05; done; ip link set far up; exec $SERVER" >/dev/null 2>&1 &
	trap "kill -KILL $!" EXIT # Redis would stay if it could not save, as when its directory is gone
	until [ "$(readlink /proc/$!/ns/net)" != "$(readlink /proc/$$/ns/net)" ]; do sleep 0.05; done
	ip link add near type veth peer name far netns $!
	ip addr add 10.0.0.1/24 dev near
	ip link set near up
	setpriv --reuid=65534 --regid=65534 --clear-groups "$@"`

// Without root, a server on another machine refused even a check.
func TestFirstTriesOnAnotherMachine(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	if out, err := exec.Command("unshare", "--net", "ip", "link", "add", "near", "type", "veth").CombinedOutput(); err != nil {
		t.Skipf("only root can make a network: %v: %s", err, out)
	}
	const (
		redis     = "redis-server --protected-mode no"
		jetStream = "nats-server -js -sd store"
		small     = " --total 1000 --payload 256"
		exception = "the load may put at most 16.0 MB on that machine"
	)
	latencydemo := racetest.Command(t, "latencydemo")
	programs := publicCopies(t, latencydemo)
	for _, tt := range []struct {
		server, flags string
		exit          int
		want          string
	}{
		{"nats-server", "--broker nats://10.0.0.2" + small, 0, "valid"},
		{"mosquitto -c conf", "--broker mqtt://10.0.0.2" + small, 0, "valid"},
		{jetStream, "--system jetstream --broker nats://10.0.0.2" + small, 0, exception},
		{redis, "--broker redis://10.0.0.2" + small, 0, exception},
		{redis, "--system redis-streams --broker redis://10.0.0.2" + small, 0, exception},
		{redis, "--broker redis://10.0.0.2 --payload 64KiB --total 100", 0, exception},
		{redis, "--broker redis://10.0.0.2 --payload 64KiB --rate 100 --duration 3s", 0, exception},
		{redis, "--broker redis://10.0.0.2 --payload 64KiB --total 300", 2, "publish fewer than 18"},
		{redis, "--broker redis://10.0.0.2 --payload 64KiB --total 300 --check", 0, "the run itself would be refused"},
		{redis, "--broker redis://10.0.0.2 --payload 15MB --check", 2, "smaller messages"},
		{redis, "--broker redis://10.0.0.2 --duration 1s", 2, "publish fewer than"},
	} {
		t.Run(tt.flags, func(t *testing.T) {
			t.Parallel()
			program, args, _ := strings.Cut(tt.server, " ")
			dir := publicCopies(t, "/bin/true")
			must(t, os.WriteFile(filepath.Join(dir, "conf"), []byte("listener 1883\nallow_anonymous true\nuser root\nsys_interval 1\n"), 0o644))
			run := exec.CommandContext(t.Context(), "unshare", "--net", "sh", "-ec", elsewhere, "sh", filepath.Join(programs, filepath.Base(latencydemo)))
			run.Args, run.Dir = append(run.Args, strings.Fields(tt.flags+" --ready-timeout 30s --awake off")...), dir
			run.Env = append(run.Environ(), "SERVER="+servertest.Path(t, program, "scripts/packages")+" "+args,
				racetest.OwnLock(dir), "HOME="+dir, "TMPDIR="+dir, "XDG_CACHE_HOME="+dir, "XDG_STATE_HOME="+dir)
			out, err := run.CombinedOutput()
			if run.ProcessState.ExitCode() != tt.exit || !strings.Contains(strings.Join(strings.Fields(string(out)), " "), tt.want) {
				t.Errorf("%v, want the exit code %d and %q:\n%s", err, tt.exit, tt.want, out)
			}
		})
	}
}
