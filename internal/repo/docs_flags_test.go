//go:build unix

package repo_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/testkit/racetest"
)

// A flag that a command's help shows is on a page of the manual too. One that only our own commands pass is hidden.
func TestManualShowsEveryFlag(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	bin := builtPrograms(t)
	pages, err := filepath.Glob("docs/*/*.md")
	if err != nil {
		t.Fatal(err)
	}
	anyFlag := regexp.MustCompile(`--[a-z][\w-]*`)
	var inManual []string
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		inManual = append(inManual, anyFlag.FindAllString(string(text), -1)...)
	}

	helpOf := func(command string) string {
		stdout, stderr, code := runProgram(t, bin, "", strings.Fields(command+" --help-all")...)
		if code != 0 {
			stdout, stderr, _ = runProgram(t, bin, "", strings.Fields(command+" --help")...)
		}
		return stdout + stderr
	}
	listed := regexp.MustCompile(`(?m)^ +(?:-\w, )?(--[a-z][\w-]*)`)
	missing, flags := map[string]string{}, 0
	for _, program := range []string{"latencydemo", "matrix", "analysis", "brokerd"} {
		commands := []string{program}
		for _, m := range regexp.MustCompile(`(?m)^(?:usage:)? +(`+program+` [a-z]+)\b`).FindAllStringSubmatch(helpOf(program), -1) {
			commands = append(commands, m[1])
		}
		for _, command := range slices.Compact(commands) {
			for _, m := range listed.FindAllStringSubmatch(helpOf(command), -1) {
				if flags++; !slices.Contains(inManual, m[1]) {
					missing[m[1]] = command
				}
			}
		}
	}
	if diff := cmp.Diff(map[string]string{}, missing); diff != "" || flags < 200 {
		t.Errorf("of %d flags, no page shows these:\n%s", flags, diff)
	}
}
