package chart

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"felix/internal/judge/explain"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// readDetailFiles adds the data of the files to the timeline. A missing file is not an error, and an
// error in one file does not keep the others from being read.
func (f *Timeline) readDetailFiles(r *runrecord.Record, files fs.FS) error {
	intervalsErr := f.readIntervals(files)
	connErr := f.readBusiestConn(r, files)
	var usageErr, reportedErr, episodesErr error
	f.Usage, usageErr = store.ReadSamples(files)
	f.Reported, reportedErr = store.ReadReported(files)
	f.Episodes, episodesErr = explain.AllEpisodes(r, files)

	var errs []error
	for _, err := range []error{intervalsErr, connErr, usageErr, reportedErr, episodesErr} {
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, fmt.Errorf("run %s: %w", r.RunID, err))
		}
	}
	return errors.Join(errs...)
}

// readIntervals replaces f.Intervals by those of the files, which include the subscriber backlog.
func (f *Timeline) readIntervals(files fs.FS) error {
	name := store.PointsFile
	b, err := fs.ReadFile(files, name)
	if errors.Is(err, fs.ErrNotExist) {
		name = store.IntervalsFile
		b, err = fs.ReadFile(files, name)
	}
	if err != nil {
		return err
	}
	var all []Interval
	if err := json.Unmarshal(b, &all); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if f.estimated = len(all) > store.MaxPoints; f.estimated {
		all = joinIntervals(all)
	}
	if len(all) > 0 {
		f.Intervals, f.joined = all, f.estimated || name == store.PointsFile
	}
	return nil
}

// readBusiestConn sets f.Conn and f.Samples from the busiest connection of the run.
func (f *Timeline) readBusiestConn(r *runrecord.Record, files fs.FS) error {
	conn := r.BusiestConn()
	if conn == nil || conn.ID == "" {
		return nil
	}
	file, err := store.OpenFile(files, store.ConnsFile)
	if err != nil {
		return err
	}
	defer file.Close()
	if f.Samples, err = store.ReadConnSamples(file, conn.ID); f.Samples == nil {
		return err
	}
	f.Conn, f.TCP = fmt.Sprintf("%s (%s to %s)", conn.ID, conn.Role, conn.Remote), conn.TCP != nil
	return nil
}
