package build

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// A binary without a stamp takes its identity from git. It must not do so if anything that goes into a build was
// changed, added or removed since.
func TestChangesSinceTheBuild(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name    string
		change  func(r repo)
		unknown string // "": the identity is known
	}{
		{"nothing", func(repo) {}, ""},
		{"a page", func(r repo) { r.write("docs/page.md", "x") }, ""},
		{"a result", func(r repo) { r.write("results/s/records.jsonl", "{}") }, ""},
		{"a file in the root", func(r repo) { r.write("ld", "x") }, ""},
		{"a test", func(r repo) { r.write("presets/presets_test.go", "package presets\n\n") }, ""},
		{"test data", func(r repo) { r.write("presets/testdata/x.go", "package x\n\n") }, ""},
		{"source", func(r repo) { r.write("presets/presets.go", "package presets\n\n") }, "presets.go was changed"},
		{"an embedded file", func(r repo) { r.write("presets/quick.yml", "trials: 6") }, "quick.yml was changed"},
		{"an embedded file in a folder", func(r repo) { r.write("presets/more/slow.yml", "trials: 6") }, "slow.yml was changed"},
		{"a profile", func(r repo) { r.write("latencydemo/default.pgo", "y") }, "default.pgo was changed"},
		{"the module's file", func(r repo) { r.write("go.mod", "module felix\n\ngo 1.26.1\n") }, "go.mod was changed"},
		{"a workspace", func(r repo) { r.write("go.work", "go 1.26\n") }, "go.work was changed"},
		{"a file removed", func(r repo) { _ = os.Remove(filepath.Join(r.dir, "presets/old.go")) }, "presets was changed"},
		{"a package removed", func(r repo) { _ = os.RemoveAll(filepath.Join(r.dir, "internal/more")) }, "internal was changed"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			r := newRepo(t)
			for name, text := range map[string]string{
				"presets/presets.go": "package presets\n", "presets/presets_test.go": "package presets\n", "presets/testdata/x.go": "package x\n",
				"presets/quick.yml": "trials: 5", "presets/more/slow.yml": "trials: 5", "presets/old.go": "package presets\n",
				"latencydemo/default.pgo": "x", "internal/more/more.go": "package more\n", "docs/page.md": "",
			} {
				r.write(name, text)
			}
			r.commit()
			longAgo := time.Now().Add(-time.Hour)
			err := filepath.WalkDir(r.dir, func(name string, _ os.DirEntry, err error) error {
				if err == nil {
					err = os.Chtimes(name, longAgo, longAgo)
				}
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
			b := binary{compiledFrom: filepath.Join(r.dir, "internal/build/x.go"), exe: r.binaryOf(longAgo.Add(time.Minute))}
			tt.change(r)
			i := Identity{Source: SourceNone}
			i.fillFromGit(r.dir, b)
			if tt.unknown != "" {
				wantUnknown(t, i, tt.unknown)
			} else if i.Source != SourceGit {
				t.Errorf("identity unknown: %q", i.Warnings)
			}
		})
	}
}
