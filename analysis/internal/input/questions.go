package input

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"felix/internal/plan/grid"
	"felix/internal/record/store"
)

// GridQuestions returns the questions in a session's grid file. A session without a grid has none.
func GridQuestions(sessionDir string) ([]grid.Question, error) {
	data, err := os.ReadFile(filepath.Join(sessionDir, store.GridFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var grid grid.Grid
	if err := json.Unmarshal(data, &grid); err != nil {
		return nil, err
	}
	return grid.Questions, nil
}
