//go:build unix

package repo_test

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"felix/internal/testkit/racetest"
)

// TestOutsideEmbed runs two programs in another module: one that uses all of broker and client, and the one of the manual.
func TestOutsideEmbed(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	racetest.Slow(t)
	dir := filepath.Join(t.TempDir(), "embed")
	if out, code := runScript(t, ".", nil, "outside", "embed", dir); code != 0 {
		t.Fatalf("scripts/outside: exit code %d\n%s", code, out)
	}
	m := regexp.MustCompile("(?s)```go\n(package main\n.*?)```").FindSubmatch(readFile(t, "docs/reference/broker.md"))
	if m == nil {
		t.Fatal("docs/reference/broker.md shows no program")
	}
	if lines := strings.Count(string(m[1]), "\n"); lines > 30 {
		t.Errorf("the program in docs/reference/broker.md has %d lines, want at most 30", lines)
	}
	writeFiles(t, dir, map[string]string{"manual/main.go": string(m[1])})

	for program, want := range map[string]string{"./manual": "[hello]\n", ".": `wrong token: true
wrong pin: true true
live: [a b c]
replay: [b c]
in the future: true
too long: true
client: acked 3 delivered 3
cache: 3.50 true <nil>
broker: published 3
packets counted: true
discarded: 0
ended: true
wrong setting: true
service drained: true
`} {
		cmd := exec.CommandContext(t.Context(), "go", "-C", dir, "run", program)
		var stderr strings.Builder
		cmd.Stderr = &stderr
		if got, err := cmd.Output(); err != nil || string(got) != want {
			t.Errorf("go run %s: %v\n%s\ngot:\n%s\nwant:\n%s", program, err, &stderr, got, want)
		}
	}
}
