package causes_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/causes"
	"felix/internal/machine/pause"
	"felix/internal/record/runrecord"
	"felix/internal/show/explained/episodetext"
)

// moveClients makes r the record of a run whose clients were on a second machine, which is like the first but has no other programs.
func moveClients(r *runrecord.Record) {
	r.Machines = []runrecord.Machine{{Name: "n1", Host: r.Host}, {Name: "n2"}}
	for i := range r.Activity.Clients {
		c := &r.Activity.Clients[i]
		c.Machine, c.MachineCPUs, c.Process = 1, r.Activity.CPUs, "publisher"
	}
	for _, c := range r.Conns {
		if c.TCP != nil && c.Peer != nil {
			c.TCP.PeerApart, c.TCP.OnPathMeanBytes = true, 0
		}
	}
}

func TestPlantsWithTheClientsOnAnotherMachine(t *testing.T) {
	files, _ := filepath.Glob("testdata/*/*.json.gz") // the pattern is well-formed
	for _, file := range files {
		name := strings.TrimSuffix(strings.TrimPrefix(file, "testdata/"), ".json.gz")
		r := recorded(t, name)
		if r.Activity == nil {
			continue
		}
		want := codeOf(r)
		if want == runrecord.BottleneckMachine { // neither side fills a machine alone
			want = runrecord.BottleneckUnknown
		}
		if moveClients(r); codeOf(r) != want {
			t.Errorf("%s: got %v, want %s", name, bottleneckOf(r), want)
		}
	}
}

func TestTwoMachines(t *testing.T) {
	type record = runrecord.Record
	// load sets the CPUs that a program with four equal threads uses, and those that it waits for.
	load := func(r *record, p *runrecord.ProgramActivity, cpus, queued float64) {
		ns := float64(r.Rates.WindowNs)
		p.RunNs, p.RunQueueNs, p.Waits = int64(cpus*ns), int64(queued*ns), nil
		p.Threads = []runrecord.Thread{{RunNs: p.RunNs / 4, RunQueueNs: p.RunQueueNs / 4}}
	}
	server := func(r *record, cpus, queued float64) { load(r, r.Activity.Server, cpus, queued) }
	eachClient := func(r *record, cpus, queued float64) {
		load(r, &r.Activity.Clients[0], cpus, queued)
		load(r, &r.Activity.Clients[1], cpus, queued)
	}
	others := &runrecord.Noise{OthersCPU: new(0.6)}
	for _, tt := range []struct {
		name   string
		change func(*record)
		want   string
	}{
		{"together they use as much as one machine has", func(r *record) { server(r, 0.8, 0); eachClient(r, 0.6, 0) },
			"unknown: the server uses 0.80 CPUs, and our clients 1.20"},
		{"each fills its machine", func(r *record) { server(r, 1.9, 0); eachClient(r, 0.95, 0) },
			"unknown: the server uses 1.90 CPUs, and our clients 1.90"},
		{"the server fills its machine", func(r *record) { server(r, 1.9, 0); eachClient(r, 0.3, 0) },
			"the server's CPU: it uses 1.90 CPUs of the 2 that it may use"},
		{"two processes fill that of the clients", func(r *record) { server(r, 0.5, 0); eachClient(r, 0.95, 0) },
			"our own clients: their side uses 1.90 CPUs of the 2 that it may use"},
		{"other programs beside the server", func(r *record) { server(r, 0.7, 1); eachClient(r, 0.2, 0); r.Host.Noise = others },
			"other programs: they take 60 % of the CPU time on the server's machine, and the run lacks 1.00 CPUs"},
		{"beside the clients", func(r *record) { server(r, 0.6, 0); eachClient(r, 0.35, 0.5); r.Machines[1].Noise = others },
			"other programs: they take 60 % of the CPU time on n2, where our clients run, and the run lacks 1.00 CPUs"},
		{"where nobody waits for them", func(r *record) { server(r, 0.6, 0); eachClient(r, 0.35, 0.5); r.Host.Noise = others },
			"unknown: the server uses 0.60 CPUs, and our clients 0.70"},
		{"the clients' hypervisor", func(r *record) {
			server(r, 0.6, 0)
			eachClient(r, 0.35, 0)
			r.Machines[1].Noise = &runrecord.Noise{Steal: new(0.5)}
		}, "other programs: other virtual machines take 50 % of the CPU time on n2, where our clients run"},
		{"the hypervisor of a machine that only leads", func(r *record) {
			eachClient(r, 0.35, 0)
			r.Activity.Server, r.Host.Noise, r.Conns, r.Rates.Lead = nil, &runrecord.Noise{Steal: new(0.5)}, nil, nil
		}, "unknown"},
		{"the clients' quota", func(r *record) {
			server(r, 0.3, 0)
			eachClient(r, 0.25, 0)
			r.Machines[1].Throttling = &runrecord.Throttling{LimitCores: 0.5, Periods: 15, Ns: r.Rates.WindowNs / 2}
		}, "a quota: the bench's cgroup may use 0.5 CPUs, and was throttled in 15 periods"},
	} {
		r := recorded(t, "server-cpu/redis-one-thread")
		r.Activity.CPUs, r.Activity.Server.CPUs, r.Activity.Clients[0].CPUs, r.Host.Noise, r.Conns, r.Processes = 2, 2, 2, nil, nil, nil
		r.Activity.Clients = append(r.Activity.Clients[:1], r.Activity.Clients[0])
		moveClients(r)
		tt.change(r)
		if diff := cmp.Diff(tt.want, bottleneckOf(r).String()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}

func TestAStallOnTwoMachines(t *testing.T) {
	for _, tt := range []struct {
		name                   string
		clientsWait            bool // for a CPU; otherwise the server does
		besideServer, besideUs int64
		want                   runrecord.EpisodeSign
	}{
		{"other programs take the clients' CPUs", true, 0, 190 * ms, runrecord.SignOthers},
		{"they take the server's", false, 190 * ms, 0, runrecord.SignOthers},
		{"they come to the server's machine while the clients wait", true, 190 * ms, 0, runrecord.SignOwnDelay},
		{"they come to the clients' while the server waits", false, 0, 190 * ms, ""},
	} {
		r := newRun()
		r.show(0, 0)
		r.Activity = &runrecord.Activity{CPUs: 2, Server: &runrecord.ProgramActivity{}, Clients: make([]runrecord.ProgramActivity, 1)}
		moveClients(&r.Record)
		r.Clients = []causes.Process{{Name: "publisher", WaitsCount: true}}
		if tt.clientsWait {
			r.Clients[0].Delays = []causes.Delay{{Span: stalled, Cause: pause.Waiting}}
		}
		for i := range r.Samples {
			s := &r.Samples[i]
			if s.OthersElsewhereNs, s.ServerLongestWaitNs = map[int]int64{1: 0}, new(int64); stalled.Contains(causes.SpanOf(s)) {
				s.OthersCPUNs, s.OthersElsewhereNs[1] = &tt.besideServer, tt.besideUs
				if !tt.clientsWait {
					s.ServerLongestWaitNs = &s.Ns
				}
			}
		}
		var e runrecord.Episode
		usual := causes.NewUsual(&r.Record, &r.Observed, 10*second, stalled.Touches)
		if e.Cause, e.Evidence = usual.Blame(causes.Stall{Span: stalled, ExcessNs: stalled.Length(), Standstill: true}); e.Evidence.Sign != tt.want {
			t.Errorf("%s: got %s, want the sign %q", tt.name, episodetext.Explanation(&e), tt.want)
		}
	}
}
