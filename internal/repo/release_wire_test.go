//go:build unix

package repo_test

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/testkit/racetest"
	"felix/internal/testkit/releasetest"
)

// The last release's client works with today's broker, and the reverse.
func TestLastReleaseOnTheWire(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	today, old, dir := builtPrograms(t), releasetest.LastSource(t), t.TempDir()
	const build = `peer=./internal/repo/testdata/outside/peer
		cp $peer/main.go "$1/$peer"
		go build -ldflags='-s -w' -o "$2/new/" $peer
		go -C "$1" build "${@:3}" -o "$2/old/" $peer ./broker/brokerd`
	args := append([]string{"-ec", build, "build", old, dir}, oldBuildFlags...)
	if out, err := exec.CommandContext(t.Context(), "bash", args...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	const want = `in the future: true
refused: true
cache: value <nil>
some dropped: true
[a b c a b c] EOF
[c a b c] EOF
exit: <nil>
`
	// In this order, today's broker also takes over the directory of the old one's --dev.
	for _, tt := range []struct{ client, broker string }{{"new", filepath.Join(dir, "old")}, {"old", today}} {
		got, stderr, _ := runProgram(t, filepath.Join(dir, tt.client), dir, "peer", filepath.Join(tt.broker, "brokerd"))
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("the %s client with the other broker (-want +got):\n%s%s", tt.client, diff, stderr)
		}
	}
}
