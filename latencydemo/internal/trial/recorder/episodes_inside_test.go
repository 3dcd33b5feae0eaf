package recorder

import (
	"slices"
	"strings"
	"testing"
	"time"

	"felix/internal/machine/cputime"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/explained/episodetext"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/measure/tracing"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/role"
)

// insideZero is t=0 in the tests of this file.
const insideZero = int64(time.Hour)

func insideAt(ms int64) int64 { return insideZero + ms*int64(time.Millisecond) }

// insideOf returns an episode from 2.0 to 2.4 s of a run of 10 s, completed with what was observed.
func insideOf(t *testing.T, cause runrecord.EpisodeCause, fill func(*job, *runrecord.Record)) runrecord.Episode {
	t.Helper()
	j := &job{Plan: resolved(t, workload.Case{Payload: 64}), Observed: observe.Observed{Timeline: observe.Timeline{MeasureStart: insideZero, DrainEnd: insideAt(10_000)}}, zero: insideZero}
	r := &runrecord.Record{Episodes: []runrecord.Episode{{AtNs: 2e9, DurationNs: 4e8, MaxNs: 4e8, Cause: cause}}}
	fill(j, r)
	j.addInside(r.Episodes, r)
	return r.Episodes[0]
}

func TestEpisodeKeepsTheServersLines(t *testing.T) {
	e := insideOf(t, runrecord.EpisodeServerBusy, func(j *job, _ *runrecord.Record) {
		j.Args = []string{"--broker", "nats://me:swordfish@localhost"}
		for ms := int64(0); ms < 10_000; ms += 50 {
			j.ServerLines = append(j.ServerLines, role.PrintedLine{At: insideAt(ms), Text: "chatter", Kind: 1, More: 1})
			if text := map[int64]string{1000: "before", 2000: "login swordfish", 2500: strings.Repeat("é", 300), 3000: "after"}[ms]; text != "" {
				j.ServerLines = append(j.ServerLines, role.PrintedLine{At: insideAt(ms), Text: text, Kind: uint16(ms / 100)})
			}
		}
	})
	want := []string{"chatter", "chatter", "chatter", "login ***", strings.Repeat("é", maxLineWidth-1) + "…", "… 29 lines left out"}
	if !slices.Equal(e.ServerLines, want) || e.Evidence.Inside != nil {
		t.Errorf("lines %q, want %q; inside: %+v", e.ServerLines, want, e.Evidence.Inside)
	}
}

func TestInsideNamesTheFunctionOnlyIfTheServerMayBeBusy(t *testing.T) {
	profile := func(j *job, _ *runrecord.Record) {
		for ms := int64(0); ms < 10_000; ms += 1000 {
			j.ServerProfile = append(j.ServerProfile, cputime.Piece{Span: cputime.Span{From: insideAt(ms), To: insideAt(ms + 1000)}})
		}
		spent := cputime.Spent{Samples: 40, CPU: 400 * time.Millisecond}
		j.ServerProfile[2].Total, j.ServerProfile[2].Functions = spent, map[string]cputime.Use{"example.com/db.(*Store).compact": {Spent: spent}}
	}
	for cause, want := range map[runrecord.EpisodeCause]string{runrecord.EpisodeServerBusy: "in (*Store).compact", runrecord.EpisodeBench: ""} {
		if got := episodetext.Inside(insideOf(t, cause, profile).Evidence.Inside); got != want {
			t.Errorf("%s: %q, want %q", cause, got, want)
		}
	}
}

func TestInsideOwnsUpToTheProfiler(t *testing.T) {
	for gapMs, want := range map[int64]string{5: "", 300: "--pprof stored a piece for 300.0 ms"} {
		e := insideOf(t, runrecord.EpisodeServerBusy, func(j *job, _ *runrecord.Record) {
			j.ServerProfile = cputime.Timeline{
				{Span: cputime.Span{From: insideZero, To: insideAt(2000)}}, {Span: cputime.Span{From: insideAt(2000 + gapMs), To: insideAt(4000)}},
			}
		})
		if got := episodetext.Inside(e.Evidence.Inside); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestInsideNamesTheCheckpointAndTheCollector(t *testing.T) {
	for want, alwaysBlocked := range map[string]bool{
		"subscriber queue (5) blocked for a total of 300.0 ms; 1 collection used 200.0 ms of CPU": false,
		"1 collection used 200.0 ms of CPU": true,
	} {
		e := insideOf(t, runrecord.EpisodeServerBusy, func(j *job, r *runrecord.Record) {
			r.Checkpoints = []runrecord.Checkpoint{{Number: 3}, {Number: 5, Name: "subscriber queue"}, {Number: 6}, {Number: 7}}
			period := role.BrokerPeriod{From: insideAt(2000), To: insideAt(2400), BlockedNs: [7]int64{3: 4e8, 5: 3e8, 6: 1e6}, Collections: 1, CollectorNs: 2e8}
			work := &role.BrokerWork{Total: role.BrokerPeriod{From: insideZero, To: insideAt(10_000)}, Periods: []role.BrokerPeriod{period}}
			work.Total.Add(&period, 1)
			if alwaysBlocked {
				work.Total.Add(&period, 20)
			}
			j.Results.Broker = &role.Result{Work: work}
		})
		if got := episodetext.Inside(e.Evidence.Inside); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestInsideNamesTheStage(t *testing.T) {
	for want, heldBefore := range map[string][]tracing.Point{
		"stage broker ingress 100 % (n=1)": {tracing.PointFanout},
		"":                                 {tracing.PointFanout, tracing.PointArrived},
	} {
		e := insideOf(t, runrecord.EpisodeUnknown, func(j *job, r *runrecord.Record) {
			const tag, messages = 5, 100
			tracer, err := tracing.NewTracer(tracing.Config{Tag: tag, Every: 1, Events: 2000})
			if err != nil {
				t.Fatal(err)
			}
			receiver, err := measure.NewReceiver(measure.ReceiverConfig{ID: "a", Tag: tag, Publishers: 1, Tracer: tracer, Subscription: 1})
			if err != nil {
				t.Fatal(err)
			}
			for seq := range uint64(messages) {
				at, msg := insideAt(int64(seq)*500), make([]byte, stamped.StampLen)
				stamped.Stamp{Tag: tag, Phase: stamped.PhaseMeasure, Seq: seq, Intended: at, Sent: at}.Put(msg)
				id, _ := tracer.SampleSent(msg)
				for p := tracing.PointClientWrite; p <= tracing.PointArrived; p++ {
					if at += 1000; seq == 4 && slices.Contains(heldBefore, p) {
						at += 2e8
					}
					tracer.Event(id, p, 1, at)
				}
				receiver.RecordBatch([][]byte{msg}, at)
			}
			j.journeys, _, _ = tracing.Join(1, tracer.Result())
			r.Stages = tracing.SummariseStages(j.stages(), j.journeys).Stages
		})
		if got := episodetext.Inside(e.Evidence.Inside); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
