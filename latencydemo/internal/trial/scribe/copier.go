package scribe

import (
	"errors"
	"fmt"
	"io/fs"
	"time"

	"felix/internal/machine/sched"
	"felix/internal/record/store"
	"felix/latencydemo/internal/trial/recorder"
)

// copier stores the versions of a run, so that a slow disk holds up no line.
type copier struct {
	latest chan *recorder.Outcome // that waits for the disk
	done   chan struct{}
}

// startCopier says once that a directory cannot be written, tries it again with each version, and says when it has succeeded.
func startCopier(dirs []string, tell func(line string), background *sched.Background) *copier {
	c := &copier{latest: make(chan *recorder.Outcome, 1), done: make(chan struct{})}
	go func() {
		defer close(c.done)
		failing := map[string]bool{}
		for out := range c.latest {
			for _, dir := range dirs {
				background.Begin()
				err := store.WriteUnfinished(dir, out.Record, out.Extras)
				background.End()
				if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
					err = pathErr.Err
				}
				if err != nil && !failing[dir] {
					tellWrapped(tell, fmt.Sprintf("the run so far cannot be stored: %v; it goes on, and tries again in %s", err, dir))
				} else if err == nil && failing[dir] {
					tellWrapped(tell, "the run so far is stored again, in "+dir)
				}
				failing[dir] = err != nil
			}
		}
	}()
	return c
}

// store replaces a version that still waits.
func (c *copier) store(out *recorder.Outcome) {
	select {
	case <-c.latest:
	default:
	}
	c.latest <- out
}

// close waits a while for the last version.
func (c *copier) close() {
	const patience = 5 * time.Second
	close(c.latest)
	select {
	case <-c.done:
	case <-time.After(patience):
	}
}
