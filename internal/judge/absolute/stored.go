package absolute

import (
	"fmt"
	"slices"

	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// StoredRuns returns the records of a session as the commands that measured them have judged them. A grid is one Run. A session of
// latencydemo has one for each single run, and one for all the --trials that share their case and limits.
func StoredRuns(s *store.Session, records []*runrecord.Record) (runs []Run, err error) {
	if s.Kind == store.SessionKindGrid {
		run := OfAttempts(records)
		if len(s.Grid.Keys()) > 1 {
			run.Names = s.Grid.Names()
		}
		run.Limits, err = parseStored(s.Limits)
		return []Run{run}, err
	}
	for _, r := range records {
		if i := slices.IndexFunc(runs, func(run Run) bool { return ofOneSeries(run.Trials[0], r) }); i >= 0 {
			runs[i].Trials = append(runs[i].Trials, r)
			continue
		}
		limits, err := parseStored(r.Limits)
		if err != nil {
			return nil, err
		}
		runs = append(runs, Run{Trials: []*runrecord.Record{r}, Limits: limits})
	}
	if len(runs) > 1 {
		for i := range runs {
			first := runs[i].Trials[0]
			runs[i].Names = map[string]string{first.Case.Key: "run of " + first.StartedAt.Format("2 January, 15:04:05 MST")}
		}
	}
	return runs, nil
}

func ofOneSeries(a, b *runrecord.Record) bool {
	return a.Trial != nil && b.Trial != nil && a.Case.Key == b.Case.Key && slices.Equal(a.Limits, b.Limits)
}

func parseStored(texts []string) (limits Limits, err error) {
	for _, text := range texts {
		if err := limits.Set(text); err != nil {
			return nil, fmt.Errorf("limit %q: %w", text, err)
		}
	}
	return limits, nil
}
