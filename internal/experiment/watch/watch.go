// Package watch shows the plan and the progress of an experiment, in the same way for every command.
package watch

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"felix/internal/cli"
	"felix/internal/experiment"
	"felix/internal/session"
	"felix/internal/show/display"
	"felix/internal/small/phrase"
)

// Screen shows the progress on stderr. On a terminal that is a table of the loads above a bar, which are redrawn in place. A log gets
// a line about every 15 s, and one when a load is decided. Both get a line for each trial that is not valid.
type Screen struct {
	Live *cli.Live
	Say  func(string) // prints a line that stays
	Each bool         // every step gets such a line

	Unit string // what to call the trials of all arms in one case; "" = "pair"

	// Name returns what to call the case of a trial. If it is nil, that is its name in the grid.
	Name func(session.Trial) string
	// Result words the result of a trial. If it is nil, that is its main figures.
	Result func(session.Done) string

	decided  []string // the loads of which a line has said so
	lastLine time.Time
	redraw   *time.Timer

	mu    sync.Mutex // guards the fields below, which redraw reads
	now   experiment.Progress
	at    time.Time // of now
	doing string
}

const (
	logEvery    = 15 * time.Second
	redrawEvery = time.Second // drawing competes for CPU time with the running trial
	barWidth    = 20
)

// Show is for experiment.Plan.Watch.
func (s *Screen) Show(p experiment.Progress) {
	switch p.Event {
	case experiment.Running:
		if p.Takes > logEvery && !s.Live.Shown() { // or the log would be silent for long
			s.say(fmt.Sprintf("%s takes about %s", s.title(p.Step[0]), phrase.About(p.Takes)), p)
		}
	case experiment.Ended:
		for _, pair := range byPair(p.Ran) {
			if s.Each || slices.ContainsFunc(pair, func(d session.Done) bool { return !d.Record.Valid }) {
				s.say(s.results(pair), p)
			}
		}
	case experiment.Judged:
		if !s.Live.Shown() {
			s.log(p)
		}
	case experiment.Over:
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.now, s.at = p, time.Now(); p.Event == experiment.Running {
		s.doing = s.title(p.Step[0])
	}
	s.draw()
}

// draw shows the status, and does so again after a while. The caller must hold s.mu.
func (s *Screen) draw() {
	if s.redraw != nil {
		s.redraw.Stop()
	}
	if s.now.Event == experiment.Over || !s.Live.Shown() {
		s.Live.Show("")
		return
	}
	since := time.Since(s.at)
	status := phrase.About(s.now.Used+since) + " so far"
	if s.now.Left > 0 {
		share := (s.now.Used + since).Seconds() / (s.now.Used + s.now.Left).Seconds()
		status = display.Bar(min(1, share), barWidth) + "  " + timeLeft(s.now, since)
	}
	s.Live.Show(table(s.now.Loads) + status + "   " + s.doing)
	s.redraw = time.AfterFunc(redrawEvery, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.draw()
	})
}

func timeLeft(p experiment.Progress, since time.Duration) string {
	return phrase.Either(p.AtMost, "at most ", "about ") + phrase.About(max(0, p.Left-since)) + " left"
}

// log tells of the loads that are newly decided, or else, if it is time, where the case of the latest trials stands.
func (s *Screen) log(p experiment.Progress) {
	for _, l := range p.Loads {
		if l.Decided && !l.Sampled && !slices.Contains(s.decided, l.Name) {
			s.say("decided: "+standing(l), p)
			s.decided = append(s.decided, l.Name)
		}
	}
	pairs := byPair(p.Ran)
	if time.Since(s.lastLine) < logEvery || len(pairs) == 0 {
		return
	}
	latest := pairs[len(pairs)-1]
	if i := slices.IndexFunc(p.Loads, func(l experiment.Load) bool { return l.Name == s.name(latest[0].Trial) }); i >= 0 {
		s.say(standing(p.Loads[i]), p)
	} else {
		s.say(s.results(latest), p)
	}
}

func (s *Screen) say(text string, p experiment.Progress) {
	if p.Left > 0 && !s.Live.Shown() {
		text += "; " + timeLeft(p, 0)
	}
	s.Say(text)
	s.lastLine = time.Now()
}

// byPair splits trials into those of each pair, or into single ones. Within a pair, they stand in the order of their arms' names, so
// that base is always on the left of head.
func byPair(ran []session.Done) (pairs [][]session.Done) {
	for i, d := range ran {
		if i == 0 || d.Slot != ran[i-1].Slot {
			pairs = append(pairs, nil)
		}
		pairs[len(pairs)-1] = append(pairs[len(pairs)-1], d)
	}
	for _, pair := range pairs {
		slices.SortFunc(pair, func(a, b session.Done) int { return cmp.Compare(a.Arm.Name, b.Arm.Name) })
	}
	return pairs
}

func (s *Screen) name(t session.Trial) string {
	if s.Name != nil {
		return s.Name(t)
	}
	return t.GridCase().Name
}

// title names the step of a trial, as "pair 3 of lone messages".
func (s *Screen) title(t session.Trial) string {
	switch name := s.name(t); {
	case t.Arm.AtRate != nil:
		return strings.TrimSpace(t.Arm.Name+" at "+name) + phrase.Either(t.Sizes != nil, ", longer trial", "")
	case t.Arm.Name == "":
		return fmt.Sprintf("trial %d of %s", t.Slot.Trial, name)
	case t.Pair == experiment.WarmUpPair:
		return fmt.Sprintf("warm-up %s of %s", cmp.Or(s.Unit, "pair"), name)
	default:
		return fmt.Sprintf("%s %d of %s", cmp.Or(s.Unit, "pair"), t.Pair, name)
	}
}

// results words the results of a pair, or of a single trial.
func (s *Screen) results(pair []session.Done) string {
	var texts []string
	for _, d := range pair {
		switch {
		case s.Result != nil && !d.Record.Interrupted:
			texts = append(texts, s.Result(d))
		case d.Arm.Name == "":
			texts = append(texts, Result(d.Record, false))
		case !d.Arm.Aside || !d.Record.Valid: // a sweep has too many arms for a line
			texts = append(texts, d.Arm.Name+" "+Result(d.Record, true))
		}
	}
	return s.title(pair[0].Trial) + ": " + strings.Join(texts, ", ")
}
