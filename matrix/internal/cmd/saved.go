package cmd

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"felix/internal/cli"
	"felix/internal/plan/deployment"
	"felix/internal/plan/grid"
	"felix/internal/record/store"
)

// ReadSavedGrid reads the copy of the grid that matrix run has saved in s, because the original may have been edited since.
// It fails, with the hint, if the copy is not what the session has measured.
func ReadSavedGrid(s *store.Session, hint string) (*grid.Grid, error) {
	name := filepath.Join(s.Dir, store.GridFile)
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, cli.Usagef(hint, "read the session's grid: %w", err)
	}
	var g grid.Grid
	if err := json.Unmarshal(text, &g); err != nil {
		return nil, cli.Usagef(hint, "%s: %w", name, err)
	}
	if len(g.Cells) == 0 || !grid.HasDigest(g.PlannedCells(), s.Grid.Digest) {
		return nil, cli.Usagef(hint, "%s was changed after the session began", name)
	}
	return &g, nil
}

// ReadSavedTarget returns the server that matrix run was given for the session in dir, without its secrets. It is zero if there was none.
func ReadSavedTarget(dir string) (t deployment.Target, err error) {
	name := filepath.Join(dir, store.TargetFile)
	text, err := os.ReadFile(name)
	if err == nil {
		err = json.Unmarshal(text, &t)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return t, cli.Usagef(HintStartAnew, "%s: %w", name, err)
	}
	return t, nil
}
