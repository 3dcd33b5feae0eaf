package episode

import (
	"strings"
	"testing"

	"felix/internal/judge/causes"
	"felix/internal/machine/pause"
	"felix/internal/record/store"
	"felix/internal/show/explained/episodetext"
	_ "felix/internal/testkit/hermetic"
)

func TestSumsOverCPUsAreNoTimeOnTheClock(t *testing.T) {
	const cpus = 32
	short, long := spans(3050*ms, 60*ms), spans(3050*ms, 400*ms) // the short one lies within one sample
	meanwhile := func(within []Span, change func(*store.Sample)) func(*Run) {
		return func(r *Run) {
			for i := range r.Samples {
				if overlapOf(within, causes.SpanOf(&r.Samples[i])) > 0 {
					change(&r.Samples[i])
				}
			}
		}
	}
	steal := meanwhile(short, func(s *store.Sample) { *s.StealNs, *s.LongestStealNs = cpus*ms, ms })
	throttling := meanwhile(short, func(s *store.Sample) { *s.ThrottledNs = cpus * ms })
	oneProgram := meanwhile(short, func(s *store.Sample) { *s.OthersCPUNs = sampleNs })
	waits := meanwhile(short, func(s *store.Sample) {
		*s.ServerWaitNs, *s.ServerLongestWaitNs, *s.OthersCPUNs = cpus*ms, ms, sampleNs
	})
	starved := meanwhile(short, func(s *store.Sample) { *s.ServerLongestWaitNs, *s.OthersCPUNs = 60*ms, sampleNs })
	crowdsItself := meanwhile(short, func(s *store.Sample) {
		*s.ServerCPUNs, *s.ServerLongestWaitNs, *s.OthersCPUNs = (cpus-1)*60*ms, 40*ms, sampleNs
	})
	throttledOnAll := meanwhile(short, func(s *store.Sample) { *s.ThrottledNs *= cpus })
	benchThrottled := func(r *Run) {
		meanwhile(short, func(s *store.Sample) { *s.ThrottledNs = 60 * ms })(r)
		r.Clients[0].Delays[0].Cause = pause.Waiting
	}
	for name, tt := range map[string]struct {
		world
		want string
	}{
		"1 ms of steal on each":              {world{asleep: short, edit: steal}, "server stopped: asleep"},
		"the same beside a busy server":      {world{busy: short, edit: steal}, "server busy"},
		"1 ms of throttling on each":         {world{asleep: short, edit: throttling}, "server stopped: asleep"},
		"the same beside a frozen bench":     {world{benchFrozen: short, edit: throttling}, "bench: "},
		"another program on an idle CPU":     {world{asleep: short, edit: oneProgram}, "server stopped: asleep"},
		"and each thread waits for 1 ms":     {world{asleep: short, edit: waits}, "server stopped: asleep"},
		"and the server takes all the other": {world{busy: short, edit: crowdsItself}, "server busy"},

		"a short pause of the machine":        {world{stolen: short}, "machine: the host took the CPUs away for 60"},
		"a long one":                          {world{stolen: long}, "machine: the host took the CPUs away for 400"},
		"another program on the server's CPU": {world{asleep: short, edit: starved}, "machine: other programs"},
		"other programs on all CPUs":          {world{neighbour: short, sliceNs: 100 * ms}, "machine: other programs"},
		"throttled on one CPU":                {world{throttled: short}, "server stopped: throttled by its cgroup for 60"},
		"throttled on all":                    {world{throttled: short, edit: throttledOnAll}, "server stopped: throttled by its cgroup for up to 60"},
		"the bench in the same cgroup":        {world{benchFrozen: short, edit: benchThrottled}, "machine: neither"},
	} {
		t.Run(name, func(t *testing.T) {
			tt.Case, tt.cpus = open, cpus
			if got := only(t, tt.run(t, 1)); !strings.HasPrefix(episodetext.Explanation(&got), tt.want) {
				t.Errorf("%q, want %q", episodetext.Explanation(&got), tt.want)
			}
		})
	}
}

func TestOurOwnQuestionIsNotTheServersFault(t *testing.T) {
	busy := spans(3050*ms, 200*ms)
	for name, tt := range map[string]struct {
		question []Span
		want     string
	}{
		"during it":        {spans(3049*ms, 202*ms), "bench: the server was answering"},
		"long before":      {spans(1050*ms, 200*ms), "server busy"},
		"a small part":     {spans(3049*ms, 30*ms), "server busy"},
		"after it started": {spans(3100*ms, 200*ms), "server busy"},
	} {
		w := world{Case: open, busy: busy, edit: func(r *Run) { r.Questions = tt.question }}
		if got := only(t, w.run(t, 1)); !strings.HasPrefix(episodetext.Explanation(&got), tt.want) {
			t.Errorf("%s: %q, want %q", name, episodetext.Explanation(&got), tt.want)
		}
	}
}
