package input

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"felix/internal/plan/grid"
	"felix/internal/record/store"
)

// GridQuestions returns the questions in a session's grid file. A session without a grid has none. An answer pairs the trials of
// its cases, so a joined session has only the questions whose cases it takes from one member.
func GridQuestions(s *store.Session) (all []grid.Question, err error) {
	for _, member := range s.Members() {
		g, err := SavedGrid(member.Dir)
		if err != nil {
			return nil, err
		}
		isElsewhere := func(key string) bool { return s.MemberWith(key) != member }
		all = append(all, slices.DeleteFunc(g.Questions, func(q grid.Question) bool { return slices.ContainsFunc(q.Keys, isElsewhere) })...)
	}
	return all, nil
}

// SavedGrid returns the grid that matrix run has stored in a session. It is empty for other sessions.
func SavedGrid(sessionDir string) (*grid.Grid, error) {
	data, err := os.ReadFile(filepath.Join(sessionDir, store.GridFile))
	if errors.Is(err, fs.ErrNotExist) {
		return &grid.Grid{}, nil
	}
	if err != nil {
		return nil, err
	}
	var grid grid.Grid
	if err := json.Unmarshal(data, &grid); err != nil {
		return nil, err
	}
	return &grid, nil
}
