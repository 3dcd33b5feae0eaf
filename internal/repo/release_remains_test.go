//go:build unix

package repo_test

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/machine/remains"
	"felix/internal/testkit/releasetest"
)

// The list that a killed run of a release has left must be found where that release has put it, with every object.
func TestReleasedRemains(t *testing.T) {
	for _, file := range releasetest.Glob(t, "remains/*.jsonl") {
		t.Run(filepath.Base(file), func(t *testing.T) {
			lines := slices.Collect(bytes.Lines(leaveInCache(t, file)))
			var header struct {
				Server struct{ Key, Command string }
				Run    string
			}
			if err := json.Unmarshal(lines[0], &header); err != nil {
				t.Fatal(err)
			}
			lists := remains.Abandoned(remains.Server{Key: header.Server.Key})
			if len(lists) != 1 {
				t.Fatalf("found %d lists, want 1", len(lists))
			}
			defer lists[0].Close()
			if diff := cmp.Diff(header.Server.Command+" --remove "+header.Run, lists[0].Command); diff != "" {
				t.Errorf("the command (-want +got):\n%s", diff)
			}
			objects := lists[0].All()
			for _, line := range lines[1:] {
				if !slices.ContainsFunc(objects, func(o remains.Object) bool { return len(lostValues(t, line, o)) == 0 }) {
					t.Errorf("%#v lacks %s", objects, line)
				}
			}
		})
	}
}

// leaveInCache gives the test a cache of its own with only this list, whose content it returns.
func leaveInCache(t *testing.T, list string) []byte {
	t.Helper()
	home, content := t.TempDir(), readFile(t, list)
	for _, name := range []string{"HOME", "XDG_CACHE_HOME", "TMPDIR"} {
		t.Setenv(name, home)
	}
	cache, err := os.UserCacheDir()
	dir := filepath.Join(cache, "felix-bench", "remains")
	if err == nil {
		err = os.MkdirAll(dir, 0o700)
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, filepath.Base(list)), content, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return content
}
