//go:build unix && !race

package planted_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"felix/internal/testkit/racetest"
)

var (
	commands = regexp.MustCompile("(?ms)^```sh\n(.*?)^```$")
	nextStep = regexp.MustCompile(`(?m)^next +(go tool pprof (?:.*\\\n)*.*)$`)
)

// The first investigation in docs/reference/diagnosing.md must do what the page says: the gate fails, the explanation names the
// stage, the function and its line, and the next command shows that function. The last command must take back the first.
func TestFirstInvestigation(t *testing.T) {
	if !chosen(t, "first investigation") {
		racetest.Elsewhere(t, "measures for some minutes: run scripts/task explain:planted")
	}
	dir, path := clone(t), "PATH="+newPlantation(t).dir+":"+os.Getenv("PATH")
	page, err := os.ReadFile(filepath.Join(dir, "docs/reference/diagnosing.md"))
	if err != nil {
		t.Fatal(err)
	}
	run := func(script string, want ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "bash", "-euo", "pipefail", "-c", script)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), path, "TMPDIR="+t.TempDir(), racetest.OwnLock(t.TempDir()))
		out, _ := cmd.CombinedOutput() // a gate that fails has exit code 1
		t.Logf("%s%s", script, out)
		for _, w := range want {
			if !regexp.MustCompile(w).Match(out) {
				t.Errorf("no %q in the output of %s", w, script)
			}
		}
		return string(out)
	}
	_, section, _ := strings.Cut(string(page), "\n## A first investigation\n")
	section, _, _ = strings.Cut(section, "\n## ")
	blocks := commands.FindAllStringSubmatch(section, -1)
	if len(blocks) != 3 {
		t.Fatalf("%d blocks of commands on the page, want 3: plant, compare, repair", len(blocks))
	}
	run(blocks[0][1])
	out := run(blocks[1][1], `(?m)^FAIL.*\ncause (?:.*\n )*.*broker\.checksum\s+\(broker/checksum\.go:\d+\)`, `(?m)^where +broker ingress takes`)
	next := nextStep.FindStringSubmatch(out)
	if next == nil {
		t.Fatal("no next command")
	}
	run(next[1], `broker\.checksum`)
	run(blocks[2][1])
	if left := run("git status --short"); left != "" {
		t.Errorf("the repaired checkout differs from main: %s", left)
	}
}

// clone clones the latest commit of this checkout as the branch main.
func clone(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for _, args := range [][]string{{"clone", "-q", "../..", dir}, {"-C", dir, "checkout", "-q", "-B", "main"}} {
		if out, err := exec.CommandContext(t.Context(), "git", args...).CombinedOutput(); err != nil {
			t.Fatalf("git %q: %v\n%s", args, err, out)
		}
	}
	return dir
}
