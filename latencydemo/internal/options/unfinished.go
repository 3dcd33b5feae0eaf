package options

import (
	"encoding/json"
	"os"
	"path/filepath"

	"felix/internal/record/store"
)

// parentDirsEnv tells a trial of --trials or --against where its parent keeps the directories of runs, as a list in JSON. The trial
// stores itself there while it runs, and the parent removes that when it has stored the record.
const parentDirsEnv = "LATENCYDEMO_RUN_DIRS"

// EnvOfTrial returns that variable for a child process.
func (o *Options) EnvOfTrial() string {
	dirs, _ := json.Marshal(o.fileDirs("")) // cannot fail: plain data
	return parentDirsEnv + "=" + string(dirs)
}

// UnfinishedDirs returns the directories in which a trial stores what it has so far.
func (o *Options) UnfinishedDirs(runID string) []string {
	var dirs []string
	text, _ := lookupEnv(o.environ, parentDirsEnv)
	if !o.HasParent() || json.Unmarshal([]byte(text), &dirs) != nil {
		return o.fileDirs(runID)
	}
	for i := range dirs {
		dirs[i] = filepath.Join(dirs[i], runID)
	}
	return dirs
}

// RemoveUnfinished removes what a trial has stored while it ran.
func (o *Options) RemoveUnfinished(runID string) {
	for _, dir := range o.fileDirs(runID) {
		if store.RemoveUnfinished(dir, runID); filepath.Base(dir) == runID {
			_ = os.Remove(dir) // only if it is empty
		}
	}
}
