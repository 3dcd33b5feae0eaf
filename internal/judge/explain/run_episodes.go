package explain

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"felix/internal/record/runrecord"
)

// AllEpisodes returns the episodes of r, with those that only the files of its run have. If these are missing or cannot be
// read, it returns the episodes of the record, in the second case with an error.
func AllEpisodes(r *runrecord.Record, files fs.FS) ([]runrecord.Episode, error) {
	if r.EpisodeCount() <= len(r.Episodes) {
		return r.Episodes, nil
	}
	text, err := fs.ReadFile(files, runrecord.EpisodesFile)
	if errors.Is(err, fs.ErrNotExist) {
		return r.Episodes, nil
	}
	var all []runrecord.Episode
	if err == nil {
		err = json.Unmarshal(text, &all)
	}
	if err != nil {
		return r.Episodes, fmt.Errorf("%s: %w", runrecord.EpisodesFile, err)
	}
	if len(all) < len(r.Episodes) {
		return r.Episodes, nil
	}
	return all, nil
}

// WorstWeight returns the Weight of the worst episode of r. It is 0 only if r has none.
func WorstWeight(r *runrecord.Record) (ns int64) {
	for i := range r.Episodes {
		ns = max(ns, r.Episodes[i].Weight(), 1)
	}
	return ns
}

// EpisodeGroup is one episode, or all that recur with one cause and period. The worst comes first.
type EpisodeGroup []*runrecord.Episode

// GroupEpisodes returns the groups of the episodes, beginning with that of the worst one.
func GroupEpisodes(episodes []runrecord.Episode) (groups []EpisodeGroup) {
	var worstFirst []*runrecord.Episode
	for i := range episodes {
		worstFirst = append(worstFirst, &episodes[i])
	}
	slices.SortStableFunc(worstFirst, func(a, b *runrecord.Episode) int { return cmp.Compare(b.Weight(), a.Weight()) })
	type series struct {
		cause    runrecord.EpisodeCause
		periodNs int64
	}
	groupOf := map[series]int{}
	for _, e := range worstFirst {
		i, known := groupOf[series{e.Cause, e.PeriodNs}]
		if !known || e.PeriodNs == 0 {
			i, groups = len(groups), append(groups, nil)
			groupOf[series{e.Cause, e.PeriodNs}] = i
		}
		groups[i] = append(groups[i], e)
	}
	return groups
}

// NotableEpisodes returns up to n of the worst episodes, in chronological order. Two stand for all that recur with them, so
// that those do not crowd out an episode of another kind.
func NotableEpisodes(episodes []runrecord.Episode, n int) []runrecord.Episode {
	const perGroup = 2
	var candidates []runrecord.Episode
	for _, g := range GroupEpisodes(episodes) {
		for _, e := range g[:min(len(g), perGroup)] {
			candidates = append(candidates, *e)
		}
	}
	return runrecord.WorstEpisodes(candidates, n)
}
