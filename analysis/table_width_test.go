package main

import (
	"bytes"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"felix/internal/show/display"
	"felix/internal/testkit/displaytest"
)

func TestTablesOfRealSessionsFitATerminal(t *testing.T) {
	sessions, err := filepath.Glob("../results/reference/*/session.json")
	if err != nil || len(sessions) == 0 {
		t.Fatalf("no sessions: %v", err)
	}
	for _, file := range append(sessions, "../results/reference/session.json") {
		var stdout, stderr bytes.Buffer
		if code := run([]string{"table", "--session", filepath.Dir(file)}, &stdout, &stderr); code != exitOK {
			t.Fatalf("%s: exit code %d: %s", file, code, &stderr)
		}
		lines := strings.Split(strings.TrimSpace(stdout.String()), "\n")
		if !regexp.MustCompile(`^the [a-z ]+ is \d`).MatchString(lines[0]) {
			t.Errorf("%s: the result is not first: %s", file, lines[0])
		}
		for _, line := range lines {
			if n := utf8.RuneCountInString(line); n > display.Columns {
				t.Errorf("%s: a line of %d columns: %s", file, n, line)
			}
		}
	}
}

func TestTablesFitEightyColumns(t *testing.T) {
	root := filepath.Join(t.TempDir(), "results")
	writeCompared(t, root)
	for _, args := range []string{
		"table eeee0002", "compare eeee0001 eeee0002", "compare eeee0007 --by publishers", "explain eeee0001 eeee0002", "history",
	} {
		displaytest.WantFit(t, 80, func() string {
			var stdout, stderr bytes.Buffer
			run(append(strings.Fields(args), "--results", root), &stdout, &stderr)
			return stdout.String()
		})
	}
}
