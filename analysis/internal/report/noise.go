package report

import (
	"fmt"

	"felix/internal/judge/bycase"
	"felix/internal/machine/noise"
)

// addHeavyNoise extends the verdict if other programs took much of the CPU time in trials that count.
func (sr *Report) addHeavyNoise(p *Page) {
	var all []bycase.MeasuredCase
	for _, s := range sr.sessions {
		all = append(all, s.Cells...)
	}
	if text := heavyNoise(all); text != "" && p.Top != nil {
		p.Trust = asSentence(text)
	} else if text != "" {
		p.Verdict += "; " + text
	}
}

// heavyNoise returns "" unless a trial in the figures is contaminated.
func heavyNoise(all []bycase.MeasuredCase) string {
	counted, contaminated := 0, 0
	for i := range all {
		for _, t := range all[i].Trials {
			if !t.Valid || t.Superseded {
				continue
			}
			counted++
			if t.Noise == string(noise.Contaminated) {
				contaminated++
			}
		}
	}
	switch {
	case contaminated == 0:
		return ""
	case counted == 1:
		return "heavy noise on the machine"
	}
	return fmt.Sprintf("heavy noise in %d of %d trials", contaminated, counted)
}
