package repo

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"felix/internal/felix/settings"
	"felix/internal/plan/workload"
)

var (
	// Matches a file of this repository in a document: a path with a folder, in code marks.
	namedFile = regexp.MustCompile("`((?:broker|client|internal|presets|analysis|latencydemo|matrix|docs|scripts)(?:/[A-Za-z0-9_.-]+)*/(?:[A-Za-z0-9_-]+\\.[a-z]+)?)`")
	linked    = regexp.MustCompile(`\]\(([^):#]*)(?:#([^)]+))?\)`)
	goBlock   = regexp.MustCompile("(?s)```go\n.*?```") // in which f[T](x) is no link
	heading   = regexp.MustCompile(`(?m)^#+ (.*)$`)
	notInSlug = regexp.MustCompile(`[^\w -]`)
)

// The documents may only name and link to files and headings that exist.
func TestDocsNameWhatThereIs(t *testing.T) {
	pages, err := filepath.Glob(filepath.Join("docs", "*", "*.md"))
	if err != nil || len(pages) == 0 {
		t.Fatalf("no pages: %v", err)
	}
	files := 0
	for _, page := range append(pages, "README.md", "CHANGELOG.md", "CONTRIBUTING.md", "docs/README.md", "docs/start-here.md", "internal/testkit/faults/README.md") {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range namedFile.FindAllStringSubmatch(string(text), -1) {
			if _, err := os.Stat(m[1]); err != nil {
				t.Errorf("%s names %s: %v", filepath.Base(page), m[1], err)
			}
			files++
		}
		for _, m := range linked.FindAllStringSubmatch(goBlock.ReplaceAllString(string(text), ""), -1) {
			target := page
			if m[1] != "" {
				target = filepath.Join(filepath.Dir(page), m[1])
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s links to %s: %v", filepath.Base(page), m[1], err)
			} else if m[2] != "" && !hasHeading(t, target, m[2]) {
				t.Errorf("%s links to %s#%s: there is no such heading", filepath.Base(page), target, m[2])
			}
		}
	}
	if files < 10 {
		t.Errorf("only %d files are named: the expression finds them no more", files)
	}
}

// hasHeading reports whether a page has a heading to which GitHub gives the anchor.
func hasHeading(t *testing.T, page, anchor string) bool {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(heading.FindAllStringSubmatch(string(text), -1), func(m []string) bool {
		return strings.ReplaceAll(notInSlug.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-") == anchor
	})
}

// docs/reference/broker.md must name every setting of a checkpoint (a queue or buffer with a limit).
func TestBackpressureNamesEveryKey(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("docs", "reference", "broker.md"))
	if err != nil {
		t.Fatal(err)
	}
	named := 0
	for _, k := range settings.Keys() {
		if !strings.HasPrefix(k.Help, "checkpoint") {
			continue
		}
		named++
		if !strings.Contains(string(text), "`"+k.Name) {
			t.Errorf("docs/reference/broker.md does not name %s: %s", k.Name, k.Help)
		}
	}
	if named < 10 {
		t.Errorf("only %d keys of checkpoints", named)
	}
}

// The tables of docs/reference/running.md and docs/runs/overload.md must have the flag of every factor.
func TestRunningNamesEveryFactor(t *testing.T) {
	var text []byte
	for _, page := range []string{"docs/reference/running.md", "docs/runs/overload.md"} {
		content, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		text = append(text, content...)
	}
	for _, f := range workload.Factors {
		flag := "--" + strings.ReplaceAll(f.Name, "_", "-")
		if f.Name == "probe" { // a subcommand
			continue
		}
		if !regexp.MustCompile("(?m)^\\|[^|]*`" + flag + "[` ]").Match(text) {
			t.Errorf("docs/reference/running.md has no row for %s", flag)
		}
	}
}
