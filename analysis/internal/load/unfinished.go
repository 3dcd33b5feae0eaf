package load

import (
	"os"
	"path/filepath"
	"slices"

	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// Only report and explain show a run that is still going on or was killed. Nothing else finds it, so it is in no statistic.

// Unfinished returns the unfinished runs of a session, the newest first, each as a session of its own.
func Unfinished(s *store.Session, say Say) []*store.Session {
	if s.IsPart() {
		return nil
	}
	var all []*store.Session
	for _, member := range slices.Backward(s.Members()) {
		runs, _ := unfinishedIn(member.Dir, say)
		all = append(all, runs...)
	}
	return all
}

// unfinishedIn leaves out a run that was killed just after it had stored its record. finished is the latest record, or nil.
func unfinishedIn(dir string, say Say) (sessions []*store.Session, finished *runrecord.Record) {
	runs, err := store.UnfinishedRuns(dir)
	if err != nil {
		say("left out: %v", err)
	}
	if s, err := store.ReadSession(dir); err == nil && len(runs) > 0 {
		_, _ = store.NewSessionReader(SayNothing).Summaries(s, s.RecordsPath(), func(_ int, r *runrecord.Record) error { // told when it is read
			runs, finished = slices.DeleteFunc(runs, func(u *store.Unfinished) bool { return u.Record.RunID == r.RunID }), r
			return nil
		})
	}
	for _, u := range runs {
		sessions = append(sessions, u.Session(dir))
	}
	return sessions, finished
}

// NewestUnfinished returns the newest unfinished run in what name refers to, unless a later run has ended there. An empty name
// refers to the newest directory below root. It returns nil if there is none. alone says that no run has ended there at all.
func NewestUnfinished(root, name string, say Say) (s *store.Session, alone bool) {
	dir := dirOf(root, name)
	if dir == "" {
		return nil, false
	}
	runs, finished := unfinishedIn(dir, say)
	if len(runs) == 0 || finished != nil && finished.StartedAt.After(runs[0].StartedAt) {
		return nil, false
	}
	return runs[0], finished == nil
}

// dirOf also finds a directory without a store.SessionFile, which latencydemo writes with the first record.
func dirOf(root, name string) string {
	if name == "" {
		return newestDir(root)
	}
	if s, err := Whole(root, name, SayNothing); err == nil {
		if s.IsPart() {
			return ""
		}
		return s.Dir
	}
	for _, dir := range []string{name, filepath.Join(root, name)} {
		if info, err := os.Stat(dir); err == nil && info.IsDir() {
			return dir
		}
	}
	return ""
}

// newestDir returns the directory of the session or the unfinished run that has begun last.
func newestDir(root string) string {
	var newest store.Session
	if sessions, _, _ := store.Sessions(root); len(sessions) > 0 { // the caller's own search reports an error
		newest = *sessions[0]
	}
	entries, _ := os.ReadDir(root) // likewise
	for _, e := range entries {
		dir := filepath.Join(root, e.Name())
		if _, err := os.Stat(filepath.Join(dir, store.SessionFile)); err == nil {
			continue
		}
		if runs, _ := store.UnfinishedRuns(dir); len(runs) > 0 && runs[0].Record.StartedAt.After(newest.StartedAt) {
			newest = *runs[0].Session(dir)
		}
	}
	return newest.Dir
}
