package store

import (
	"fmt"
	"path/filepath"
)

// Only returns a session for reading that holds only the run of s with this id. A run alone has no plan, arms or pairs.
func (s *Session) Only(runID string) *Session {
	part := *s
	part.OnlyRun, part.Kind, part.Grid, part.Trials = runID, SessionKindSingle, nil, nil
	return &part
}

// IsPart reports whether s stands for one run or one file, and not for a directory with a SessionFile.
func (s *Session) IsPart() bool { return s.OnlyRun != "" || s.OnlyFile != "" }

// Name returns what pages and pictures call s: the name of its directory, or of the file for which it stands.
func (s *Session) Name() string {
	if s.OnlyFile != "" && !s.Unfinished {
		return filepath.Base(s.OnlyFile)
	}
	if s.IsJoined() {
		return fmt.Sprintf("%s and %d more", filepath.Base(s.Dir), len(s.members)-1)
	}
	return filepath.Base(s.Dir)
}

// OutputDir returns where pages and pictures of s belong. Those of one run do not replace those of its session.
func (s *Session) OutputDir() string {
	if s.OnlyRun != "" {
		return s.RunDir(s.OnlyRun)
	}
	return s.Dir
}

// OutputPath returns the path in OutputDir for an output such as "charts". A file of records shares its directory with others, so
// its outputs also bear its name. Those of a joined session do not replace those of its newest member.
func (s *Session) OutputPath(output string) string {
	if s.OnlyFile != "" && !s.Unfinished {
		output += "-" + s.Name()
	} else if s.IsJoined() {
		output += "-" + s.FileID()
	}
	return filepath.Join(s.OutputDir(), output)
}
