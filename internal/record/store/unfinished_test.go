package store_test

import (
	"os"
	"path/filepath"
	"testing"

	"felix/internal/record/store"
)

func TestOnlyAMissingFileIsNoUnfinishedRun(t *testing.T) {
	for name, tt := range map[string]struct {
		create func(folder string) error
		fails  bool
	}{
		"an empty folder":              {func(folder string) error { return os.Mkdir(folder, 0o755) }, false},
		"a user's file of that name":   {func(folder string) error { return os.WriteFile(folder, nil, 0o644) }, false},
		"a loop of links":              {func(folder string) error { return os.Symlink(folder, folder) }, true},
		"a record that cannot be read": {func(folder string) error { return os.MkdirAll(filepath.Join(folder, "so-far.jsonl"), 0o755) }, true},
	} {
		dir := t.TempDir()
		if err := tt.create(filepath.Join(dir, store.UnfinishedDir)); err != nil {
			t.Fatal(err)
		}
		if run, err := store.ReadUnfinished(dir); run != nil || (err != nil) != tt.fails {
			t.Errorf("%s: run %v, error %v", name, run, err)
		}
	}
}
