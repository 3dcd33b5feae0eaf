package systemtest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
)

// UsersStream is the stream orders on a server in use. Its limit of about 1000 messages is enough for its writer and its reader.
type UsersStream struct {
	Addr string
	// Write publishes a message of the user's, and returns when the server has it.
	Write func(payload string) error
	// Kept returns, after the run, the payloads that the user still has, read or not. Those of the bench may be among them.
	Kept func() []string
}

// Traffic is what the user and the bench do on a UsersStream.
type Traffic struct {
	Begin      string // of the trial, in which the user begins to write; see also Earlier
	Earlier    bool   // the user was writing before the trial began
	WriteEvery time.Duration
	ReadEvery  time.Duration
	Load       workload.Case
}

// DrawTraffic returns traffic whose load mostly outruns the user's reader.
func DrawTraffic(seed uint64) Traffic {
	r := rand.New(rand.NewPCG(seed, 0))
	d := Traffic{
		Begin:      []string{runplan.PhaseWarmup, runplan.PhaseMeasure}[r.IntN(2)],
		WriteEvery: time.Duration(20+r.IntN(200)) * time.Millisecond,
		ReadEvery:  time.Duration(1+r.IntN(19)) * time.Millisecond,
		Load:       workload.Case{Rate: float64(500 + r.IntN(1500)), Payload: 32 << r.IntN(6), Fanout: 1 + r.IntN(2), GroupSize: 2 * r.IntN(2)},
	}
	switch r.IntN(4) {
	case 0:
		d.Earlier = true
	case 1:
		d.Earlier, d.Load.NoSubscribers, d.Load.Fanout, d.Load.GroupSize = true, true, 0, 0
	case 2:
		d.Load.Publishers, d.Load.Streams = 2, 2
	}
	return d
}

// Play runs 5 s of the load beside the user's writer. It returns the results of the trial, and the messages of the user that are gone.
func (d Traffic) Play(t *testing.T, system workload.System, u UsersStream) (r *runrecord.Record, gone []string, err error) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	write := func() bool {
		payload := fmt.Sprint("order ", len(gone))
		if err := u.Write(payload); err != nil {
			t.Errorf("the user could not write: %v", err)
			return false
		}
		gone = append(gone, payload)
		return true
	}
	begin := sync.OnceFunc(func() {
		write()
		writing.Go(func() {
			for role.Sleep(ctx, d.WriteEvery); ctx.Err() == nil && write(); {
				role.Sleep(ctx, d.WriteEvery)
			}
		})
	})
	if d.Earlier {
		begin()
	}
	c := d.Load
	c.System, c.Topology, c.SystemSet, c.Awake = system, workload.TopologyExternal, runplan.WithTLSOff(c.SystemSet), workload.AwakeOff
	r, err = trialtest.Try(t.Context(), c, func(s *runplan.Spec) {
		s.External = &runplan.External{Addr: u.Addr, Stream: "orders", StreamNamed: true}
		s.Sizes.Total, s.Sizes.Duration = 0, 5*time.Second
		s.Progress = func(p runplan.Progress) {
			if p.Phase == d.Begin {
				begin()
			}
		}
	})
	stop()
	writing.Wait()
	kept := u.Kept()
	return r, slices.DeleteFunc(gone, func(payload string) bool { return slices.Contains(kept, payload) }), err
}

// MustSpare fails the test unless every message of the user is still there, and the run was refused or stopped for their sake.
func (d Traffic) MustSpare(t *testing.T, system workload.System, u UsersStream) {
	t.Helper()
	r, gone, err := d.Play(t, system, u)
	if len(gone) > 0 {
		t.Errorf("%d messages of the user are gone: %q", len(gone), gone)
	}
	forOthers := []finding.Code{finding.CodeOthersPublish, finding.CodeNoRoom}
	switch {
	case d.Earlier && slices.Contains(forOthers, finding.CodeOf(err)):
		t.Log(err)
	case d.Earlier || err != nil:
		t.Errorf("error %v; want a refusal if, and only if, the user was writing before: %t", err, d.Earlier)
	case r.Valid || r.HasFault() || !slices.Contains(forOthers, r.MainFinding().Code):
		t.Errorf("reasons %q: want a stop for the sake of others", r.Reasons)
	}
}
