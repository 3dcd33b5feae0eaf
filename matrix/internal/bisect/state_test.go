package bisect

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	_ "felix/internal/testkit/hermetic"
	"felix/internal/testkit/releasetest"
)

// The state that a release has written must be loaded and saved again without a loss. See scripts/release.
func TestReleasedState(t *testing.T) {
	read := func(dir string) (fields map[string]any) {
		text, err := os.ReadFile(filepath.Join(dir, bisectFile))
		if err == nil {
			err = json.Unmarshal(text, &fields)
		}
		if err != nil {
			t.Fatal(err)
		}
		return fields
	}
	for _, dir := range releasetest.Glob(t, "bisection") {
		b := &bisection{dir: dir}
		if err := b.loadState(); err != nil {
			t.Fatal(err)
		}
		b.dir = t.TempDir()
		if err := b.saveState(); err != nil {
			t.Fatal(err)
		}
		got := read(b.dir)
		for name, want := range read(dir) {
			if diff := cmp.Diff(want, got[name]); diff != "" {
				t.Errorf("%s: %s (-stored +saved):\n%s", dir, name, diff)
			}
		}
	}
}
