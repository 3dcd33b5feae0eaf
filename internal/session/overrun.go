package session

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"felix/internal/cli/failures"
	"felix/internal/small/phrase"
)

// followOverruns returns the Process.Overran of t. A trial that ends by its own limits says more than one that is killed, so only
// a timeout that the user has set comes first.
func (s *Session) followOverruns(t Trial) func(failures.Overrun) (wait bool) {
	type place struct {
		arm       *Arm
		caseIndex int
		phase     string
	}
	return func(o failures.Overrun) bool {
		if _, said := s.overruns.LoadOrStore(place{t.Arm, t.Case, o.Phase}, true); !said {
			s.Say(cmp.Or(t.Arm.Name, "trial") + ": " + o.String())
		}
		return s.Timeout == 0
	}
}

// passOn is the Process.Noticed of all trials. It says each notice once.
func (s *Session) passOn(notice string) {
	if _, said := s.overruns.LoadOrStore(notice, true); !said {
		s.Say("note: " + notice)
	}
}

// followProgress returns the Process.Progressed of t. It first says which trial the lines are about. In a comparison, whose trials
// may run at the same time, each line begins with the arm.
func (s *Session) followProgress(t Trial) func(text string) {
	const armWidth = 7
	introduce := sync.OnceFunc(func() {
		s.Say(phrase.Cut(fmt.Sprintf("%s %d: %s", strings.TrimSpace(t.Arm.Name+" trial"), t.Slot.Trial, t.GridCase().Key()), maxSaidWidth))
	})
	return func(text string) {
		if introduce(); t.Arm.Name != "" {
			text = fmt.Sprintf("%-*s %s", armWidth, phrase.Cut(t.Arm.Name, armWidth), text)
		}
		s.Say(text)
	}
}

// maxSaidWidth leaves room for the name of the command.
const maxSaidWidth = 86

// watchOverruns returns a writer for the stderr of the process, which calls p.Overran and puts the timeout off.
func (p Process) watchOverruns(timeout *time.Timer) io.Writer {
	return &lastLine{each: func(line []byte) {
		if text, ok := failures.ParseNotice(line); ok && p.Noticed != nil {
			p.Noticed(text)
		}
		if text, ok := failures.ParseProgress(line); ok && p.Progressed != nil {
			p.Progressed(text)
		}
		if o, ok := failures.ParseOverrun(line); ok && p.Overran(o) && p.Timeout > 0 {
			timeout.Reset(o.Left + p.Timeout)
		}
	}}
}
