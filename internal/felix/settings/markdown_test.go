package settings_test

import (
	"flag"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"felix/internal/felix/settings"
)

var rewrite = flag.Bool("rewrite", false, "write the tables of docs/reference/configuration.md anew")

// docs/reference/configuration.md must contain every setting and be up to date.
func TestMarkdownIsTheTable(t *testing.T) {
	file := filepath.Join("..", "..", "..", "docs", "reference", "configuration.md")
	got, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	want := string(got)
	for heading, table := range settings.MarkdownTables() {
		at := regexp.MustCompile(`\n## ` + heading + `\n(?:\n|[^|#\n].*\n)*((?:\|.*\n)+)`).FindStringSubmatchIndex(want)
		if at == nil {
			t.Fatalf("%s has no table under the heading %q", file, heading)
		}
		want = want[:at[2]] + table + want[at[3]:]
	}
	if *rewrite {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if string(got) != want {
		t.Errorf("%s is not what the table says; write it anew with: go test ./internal/felix/settings -run TestMarkdown -rewrite", file)
	}
}

func TestMarkdownHasEverything(t *testing.T) {
	text := strings.Join(slices.Collect(maps.Values(settings.MarkdownTables())), "")
	for _, k := range settings.Keys() {
		if !strings.Contains(text, "| `"+k.Name+"` | `"+k.Env+"` |") {
			t.Errorf("%s %s is missing", k.Section, k.Name)
		}
	}
	for _, want := range []string{
		"| `subscriber_queue_policy` | `FELIX_SUB_QUEUE_POLICY` | `drop_new` | `block`, `drop_new`, `drop_old` |",
		"64KiB to 4GiB", "0, or 1200 to 1452",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing", want)
		}
	}
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "|") && strings.Count(line, "|")-strings.Count(line, `\|`) != 6 {
			t.Errorf("a row of another width: %s", line)
		}
	}
}
