package store

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"felix/internal/record/runrecord"
)

// A long run stores what it has so far again and again, in the folder UnfinishedDir of the directory that gets its files. It
// removes the folder when its record is stored. Nothing of it is in a RecordsFile, so only ReadUnfinished and UnfinishedRuns find
// it, and no older release does.
const (
	UnfinishedDir  = "unfinished"
	unfinishedFile = "so-far.jsonl" // one record, which is not valid
	partSuffix     = ".part"        // of a file that is being written
)

// unfinishedFiles are in the order of writing. So the record is never ahead of the others.
var unfinishedFiles = []string{SamplesFile, ReportedFile, unfinishedFile}

// WriteUnfinished replaces the unfinished run in dir. Of files it takes SamplesFile and ReportedFile. Each is replaced at once, so
// a kill or a full disk leaves the previous version.
func WriteUnfinished(dir string, r *runrecord.Record, files map[string][]byte) error {
	line, err := r.Encode()
	if err != nil {
		return err
	}
	dir = filepath.Join(dir, UnfinishedDir)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, name := range unfinishedFiles {
		content := files[name]
		if name == unfinishedFile {
			content = line
		}
		if err := replaceFile(filepath.Join(dir, name), content); err != nil {
			return err
		}
	}
	return nil
}

// replaceFile removes the file if there is no content.
func replaceFile(path string, content []byte) error {
	if len(content) == 0 {
		_ = os.Remove(path) // there is none, unless an earlier run has left it
		return nil
	}
	part, err := os.Create(path + partSuffix)
	if err != nil {
		return err
	}
	if err = writeAndClose(part, content); err == nil {
		err = os.Rename(part.Name(), path)
	}
	if err != nil {
		_ = os.Remove(part.Name()) // it would only take room
	}
	return err
}

// RemoveUnfinished removes what WriteUnfinished has stored in dir, unless that is of another run.
func RemoveUnfinished(dir, runID string) {
	if u, _ := ReadUnfinished(dir); u != nil && u.Record.RunID != runID {
		return
	}
	dir = filepath.Join(dir, UnfinishedDir)
	for _, name := range slices.Backward(unfinishedFiles) { // each fails if the run was short
		_ = os.Remove(filepath.Join(dir, name))
		_ = os.Remove(filepath.Join(dir, name+partSuffix))
	}
	_ = os.Remove(dir)
}

// Unfinished is a run that is still going on, or was killed.
type Unfinished struct {
	Dir    string // which holds its UnfinishedDir
	Record *runrecord.Record
}

// ReadUnfinished returns the run that WriteUnfinished has stored in dir, or nil if there is none.
func ReadUnfinished(dir string) (*Unfinished, error) {
	path := filepath.Join(dir, UnfinishedDir, unfinishedFile)
	line, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	r, err := runrecord.Parse(line)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return &Unfinished{Dir: dir, Record: r}, nil
}

// UnfinishedRuns returns those in the directory of a session, of a run or of --out, the newest first. It goes on after an error.
func UnfinishedRuns(dir string) (runs []*Unfinished, err error) {
	dirs := []string{dir}
	for _, parent := range []string{dir, filepath.Join(dir, RunsDir)} {
		entries, _ := os.ReadDir(parent) // it need not exist
		for _, e := range entries {
			if e.IsDir() {
				dirs = append(dirs, filepath.Join(parent, e.Name()))
			}
		}
	}
	for _, dir := range dirs {
		u, readErr := ReadUnfinished(dir)
		if err = errors.Join(err, readErr); u != nil {
			runs = append(runs, u)
		}
	}
	slices.SortStableFunc(runs, func(a, b *Unfinished) int { return b.Record.StartedAt.Compare(a.Record.StartedAt) })
	return runs, err
}

// Session returns a session for reading that holds only u. It goes by the name of dir, where its pages belong too.
func (u *Unfinished) Session(dir string) *Session {
	r := u.Record
	return &Session{
		SessionID: r.RunID, Kind: SessionKindSingle, StartedAt: r.StartedAt, Host: r.Host, Build: r.Build,
		Command: append([]string{"latencydemo"}, r.Command...), Dir: dir,
		OnlyFile: filepath.Join(u.Dir, UnfinishedDir, unfinishedFile), Unfinished: true,
	}
}
