package chart

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"felix/internal/judge/explain"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// readDetailFiles adds the data of the files to the timeline. A missing file is not an error, and an
// error in one file does not keep the others from being read.
func (f *Timeline) readDetailFiles(r *runrecord.Record, files fs.FS) error {
	intervalsErr := f.readIntervals(files)
	connErr := f.readHops(r, files)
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

// readHops sets f.Hops. A hop without samples stays in it, so that the picture says what it lacks.
func (f *Timeline) readHops(r *runrecord.Record, files fs.FS) (err error) {
	for _, hop := range r.Hops() {
		h := Hop{From: hop.SenderRole()}
		if c := hop.Sender; c != nil && err == nil {
			h.Conn, h.TCP = fmt.Sprintf("%s (%s to %s)", c.ID, c.Role, c.Remote), c.TCP != nil
			h.Samples, err = readSamples(r, files, c.ID)
			h.MTUAtLeast = slices.ContainsFunc(h.Samples, func(s store.ConnSample) bool { return s.MTUBytes != nil && !r.IsMTU(c, *s.MTUBytes) })
		}
		f.Hops = append(f.Hops, h)
	}
	return err
}

// readSamples returns the samples of one end of a connection, unless they cannot be placed in the measurement.
func readSamples(r *runrecord.Record, files fs.FS, id string) ([]store.ConnSample, error) {
	file, err := store.OpenFile(files, store.ConnsFile)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	samples, err := store.ReadConnSamples(file, id)
	if len(samples) > 0 && samples[0].Opening && r.TimeZero.IsZero() {
		return nil, nil
	}
	return samples, err
}
