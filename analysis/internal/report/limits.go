package report

import (
	"slices"
	"strings"

	"felix/analysis/internal/load"
	"felix/internal/judge/absolute"
	"felix/internal/judge/evidence"
	"felix/internal/record/store"
)

// addLimits lists the results of --limit as the terminal has printed them. A limit that has set the exit code leads the page.
func (sr *Report) addLimits(p *Page) error {
	s := sr.sessions[0]
	if len(sr.sessions) > 1 || !s.HasLimits || s.Session.Unfinished {
		return nil
	}
	var held []absolute.HeldLimit
	for _, member := range s.Session.Members() {
		own, err := heldLimits(member)
		if err != nil {
			return err
		}
		held = append(held, own...)
	}
	leading := slices.IndexFunc(held, func(l absolute.HeldLimit) bool { return l.Answer == evidence.Fail })
	if leading >= 0 {
		p.Tone = Bad
	} else if p.Tone != Bad { // or the verdict says why nothing is judged
		leading = slices.IndexFunc(held, func(l absolute.HeldLimit) bool { return l.Answer == evidence.CannotJudge })
	}
	for i, l := range held {
		if i != leading {
			p.Reasons = append(p.Reasons, withSymbols(l.String()))
			continue
		}
		if p.Verdict != "" {
			p.Trust = strings.TrimSuffix(p.Verdict, ".") + ". " + p.Trust
		}
		p.Verdict = withSymbols(l.String())
	}
	return nil
}

func heldLimits(s *store.Session) (held []absolute.HeldLimit, err error) {
	records, err := store.NewSessionReader(load.SayNothing).Lean(s) // with histograms, for a limit on any percentile
	if err != nil {
		return nil, err
	}
	runs, err := absolute.StoredRuns(s, records)
	for _, run := range runs {
		held = append(held, run.Judge().Limits...)
	}
	return held, err
}
