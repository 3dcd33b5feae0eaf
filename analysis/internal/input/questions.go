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
	"felix/presets"
)

// GridQuestions returns the questions in a session's grid file. A session without a grid has none. An answer pairs the trials of
// its cases, so a joined session has only the questions whose cases it takes from one member.
func GridQuestions(s *store.Session) ([]grid.Question, error) { return questionsOf(s, asked) }

// GridSweeps is like GridQuestions, but asks about the factors that the user has varied.
func GridSweeps(s *store.Session) ([]grid.Question, error) {
	return questionsOf(s, func(g *grid.Grid) []grid.Question { return g.Sweeps })
}

// asked returns the questions of a stored grid. Older versions of the built-in grids drew causes without evidence, so they need that
// of today.
func asked(stored *grid.Grid) []grid.Question {
	if len(stored.Questions) == 0 {
		return nil
	}
	builtIn, err := presets.Grid("investigate/" + stored.Name)
	if err != nil || builtIn.Why != stored.Why { // it is the user's own
		return stored.Questions
	}
	for i := range stored.Questions {
		q := &stored.Questions[i]
		if k := slices.IndexFunc(builtIn.Questions, func(b grid.Question) bool { return b.Text == q.Text }); k >= 0 && q.Evidence == nil {
			q.Evidence = builtIn.Questions[k].Evidence
		}
	}
	return stored.Questions
}

func questionsOf(s *store.Session, choose func(*grid.Grid) []grid.Question) (all []grid.Question, err error) {
	for _, member := range s.Members() {
		g, err := SavedGrid(member.Dir)
		if err != nil {
			return nil, err
		}
		isElsewhere := func(key string) bool { return s.MemberWith(key) != member }
		all = append(all, slices.DeleteFunc(choose(g), func(q grid.Question) bool { return slices.ContainsFunc(q.Keys, isElsewhere) })...)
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
