package main

import (
	"bytes"
	"encoding"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"felix/analysis/internal/aggregate"
	"felix/internal/judge/bycase"
	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// numbered fills zero values with numbers and texts that are all different.
type numbered struct{ last int }

func (n *numbered) fill(v reflect.Value) {
	if _, level := v.Addr().Interface().(encoding.TextMarshaler); level { // a level of a factor, or a time
		return
	}
	n.last++
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		n.fill(v.Elem())
	case reflect.Struct:
		for i := range v.NumField() {
			n.fill(v.Field(i))
		}
	case reflect.Slice:
		for i := range v.Len() {
			n.fill(v.Index(i))
		}
	case reflect.String:
		if v.String() == "" {
			v.SetString(fmt.Sprint("text", n.last))
		}
	case reflect.Int, reflect.Int64:
		if v.Int() == 0 {
			v.SetInt(int64(n.last))
		}
	case reflect.Uint64:
		v.SetUint(uint64(n.last))
	case reflect.Float64:
		if v.Float() == 0 {
			v.SetFloat(float64(n.last) + 0.5)
		}
	}
}

// columns are the expected values of a row, by column name.
type columns map[string]string

// put sets the expected value of a column, formatted as the table writes it; "" if unknown.
func (c columns) put(name string, v any) {
	text := fmt.Sprint(v)
	if f, ok := v.(float64); ok {
		text = strconv.FormatFloat(f, 'g', -1, 64)
		if math.IsNaN(f) {
			text = ""
		}
	}
	c[name] = text
}

// putOtherFactors expects the level of each factor that has no expected value yet, and returns their names. Their columns are
// made from the rows of workload.Factors, so they cannot be swapped.
func (c columns) putOtherFactors(of *workload.Case) (names []string) {
	for _, f := range workload.Factors {
		if _, has := c[f.Name]; !has {
			c[f.Name] = f.Level(of)
			names = append(names, f.Name)
		}
	}
	return names
}

// check compares rows with the expected values. Every column must be expected. No two columns may be equal in all rows,
// because swapping them would go unnoticed. Only aliases may equal another column.
func check(t *testing.T, all []aggregate.Column, rows []map[string]string, want []columns, aliases ...string) {
	t.Helper()
	if len(rows) != len(want) {
		t.Fatalf("%d rows, want %d", len(rows), len(want))
	}
	same := map[string]string{}
	for _, c := range all {
		var values []string
		for i, row := range rows {
			w, ok := want[i][c.Name]
			if !ok {
				t.Fatalf("column %s: this test does not know where it comes from", c.Name)
			}
			got := row[c.Name]
			if a, err := strconv.ParseFloat(got, 64); err == nil && c.Type != "text" {
				got = strconv.FormatFloat(a, 'g', -1, 64)
				if b, err := strconv.ParseFloat(w, 64); err == nil {
					w = strconv.FormatFloat(b, 'g', -1, 64)
				}
			}
			if got != w {
				t.Errorf("row %d, column %s: %s, want %s", i, c.Name, got, w)
			}
			values = append(values, w)
		}
		if slices.Contains(aliases, c.Name) { // whether it stands before or after its twin
			continue
		}
		key := strings.Join(values, "\x00")
		if other := same[key]; other != "" {
			t.Errorf("columns %s and %s are both %q: if they were exchanged, nobody would see it", other, c.Name, values)
		}
		same[key] = c.Name
	}
}

// Every column of the runs table must hold the field of the record that it names.
func TestRunColumnsHoldTheirFields(t *testing.T) {
	root := filepath.Join(t.TempDir(), "results")
	s := &store.Session{
		SessionID: sampleID(1, 1), Kind: store.SessionKindGrid, StartedAt: time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC), Trials: ptr(2),
		Grid: &store.SessionGrid{Name: "the-grid"},
	}
	n := &numbered{last: 1000}
	var records []*runrecord.Record
	for i := range 2 { // booleans can differ from each other only over several records
		r := &runrecord.Record{
			Schema: runrecord.Schema, SessionID: &s.SessionID, StartedAt: time.Date(2026, 12, 1, 9, 0, i, 500, time.UTC), Valid: i == 0, Interrupted: i == 1,
			Reasons: []string{fmt.Sprint("reason", i), "more"}, Warnings: make([]string, 3+i), Perturbed: []string{fmt.Sprint("qlog", i), "pprof"},
			Processes: make([]runrecord.Process, 2), Subscribers: []runrecord.Subscriber{{Delivered: 8, Members: []int64{1, 7}}},
		}
		r.Host.Facts, r.Processes[0].Name = []byte("{}"), "broker"
		r.Build.Dirty, r.Build.Race, r.Build.Coverage = ptr(true), i == 0, true
		r.Case.Case = workload.Case{
			Probe: workload.ProbeRelay, Transport: workload.TransportTLS, Load: workload.LoadOpen, Arrival: workload.ArrivalPoisson, Acks: workload.AcksPerBatch,
			Sharding: workload.ShardingRR, Encoding: workload.EncodingJSON, Policy: workload.PolicyProduction, Topology: workload.TopologySplit,
			PayloadRandom: "0.5", System: workload.SystemNATS, Ramp: workload.Ramp(2 * time.Second), Link: levels.Link{RTT: time.Millisecond}, Procs: 3, CPUs: "broker=0",
			TimerSlack: workload.TimerSlack(time.Millisecond), Awake: workload.AwakeOn,
			BrokerSet: map[string]string{"b": fmt.Sprint(i)}, ClientSet: map[string]string{"c": "2"}, TransportSet: map[string]string{"t": "3"},
		}
		r.Counts.Refused, r.Counts.Failed = map[string]int64{"full": 100, "late": int64(i)}, map[string]int64{"closed": 200, "reset": int64(i)}
		n.fill(reflect.ValueOf(r).Elem())
		*r.Steps.Recovery.MedianNs += int64(runrecord.RecoveryMargin) // a shorter one counts as that
		s.Grid.Cases = append(s.Grid.Cases, store.SessionCase{Name: fmt.Sprint("cell ", i), Key: r.Case.Key})
		records = append(records, r)
	}
	writeSession(t, root, s, records)

	var want []columns
	var generated []string
	for i, r := range records {
		text, err := r.Encode()
		if err != nil {
			t.Fatal(err)
		}
		var document any
		d := json.NewDecoder(bytes.NewReader(text))
		d.UseNumber()
		if err := d.Decode(&document); err != nil {
			t.Fatal(err)
		}
		c := columns{}
		// from expects members of one object. "column<member" is for a column that has another name than its member.
		from := func(path, prefix string, names string) {
			for _, name := range strings.Fields(names) {
				column, member, renamed := strings.Cut(name, "<")
				if !renamed {
					member = name
				}
				at := document
				for _, step := range strings.Fields(path + " " + member) {
					object, ok := at.(map[string]any)
					if !ok || object[step] == nil {
						t.Fatalf("the record has no %s %s", path, member)
					}
					at = object[step]
				}
				c.put(prefix+column, at)
			}
		}
		from("", "", "run_id session_id kind trial arm pair order duration_ns valid error interrupted lossless size_grade")
		from("case", "", "key probe transport payload batch fanout load rate arrival acks inflight publishers streams pub_conns pub_streams_per_conn sharding "+
			"sub_conns encoding policy topology profile system ramp link procs cpus timer_slack awake max_deliveries idle_timeout_ns seed")
		from("case", "asked_", "total duration_ns warmup warmup_ns send_window")
		from("build", "", "commit dirty tree_digest bench_digest binary_sha256 go quic_go pgo")
		from("host", "", "host<fingerprint")
		from("host noise", "", "noise<grade others_cpu steal load1<load")
		from("counts", "", "published expected delivered discarded_on_close lost unaccounted duplicate reordered foreign corrupt late_warmup")
		from("counts final_read", "", "stored_not_delivered<stored fate_unknown<unknown removed_by_retention<removed")
		from("counts dropped", "dropped_", "ingress subscriber writer client")
		from("flow", "flow_", "offered written received accepted published queued sent delivered")
		from("rates", "", "window_ns published_msgs_per_sec published_bytes_per_sec delivered_msgs_per_sec delivered_bytes_per_sec steady_bytes_per_sec "+
			"last_half_bytes_per_sec offered_msgs_per_sec drain_share peak_backlog_bytes run_bytes send_window_bytes absorption_bytes delivered_share "+
			"wire_bytes_sent wire_bytes_per_sec")
		from("rates lead", "", "lead_bytes<mean_bytes")
		from("latency", "latency_", "kind")
		for _, name := range []string{"end_to_end", "network", "publish_delay", "ack_rtt"} {
			from("latency "+name, name+"_", "n p50_ns p90_ns p99_ns p999_ns max_ns")
		}
		from("backlog", "", "drain_bytes_per_sec catch_up_ns")
		from("steps recovery", "", "recovery_ns<median_ns")
		from("backlog read", "", "first_message_ns")
		for _, phase := range []string{"before", "fill", "drain"} {
			from("backlog publish_"+phase, "", "publish_p99_"+phase+"_ns<p99_ns")
		}
		c.put("backlog", r.Case.Backlog)
		c.put("fault", r.Case.Fault)
		for _, what := range []string{"delivery", "publish"} {
			from("fault "+what+"_stop", "", what+"_stop_ns<ns")
		}
		from("crowd idle latency", "connect_", "p50_ns p99_ns")
		from("crowd churn latency", "churn_", "p50_ns")
		conns, server := float64(r.Crowd.Idle.Latency.N), r.Server()
		c.put("server_cpu_ns_per_conn", float64(*server.UserNs+*server.SystemNs)/conns)
		c.put("server_bytes_per_conn", float64(*r.Crowd.ServerBytesAfter-*r.Crowd.ServerBytesBefore)/conns)
		from("udp", "udp_", "rcvbuf_errors")
		c.put("member_share_min", 0.25)
		c.put("member_share_max", 1.75)
		c.put("session_kind", "grid")
		c.put("grid", "the-grid")
		c.put("cell", fmt.Sprint("cell ", i))
		c.put("started_at", r.StartedAt.Format(time.RFC3339Nano))
		c.put("reasons", fmt.Sprintf("reason%d; more", i))
		c.put("warnings", 3+i)
		c.put("perturbed", fmt.Sprintf("qlog%d; pprof", i))
		c.put("lab", fmt.Sprint("burst=", r.Case.Burst))
		c.put("settings", fmt.Sprintf("broker.b=%d; client.c=2; transport.t=3", i))
		c.put("measures", "capacity")
		c.put("build_flags", []string{"race; coverage; unoptimized", "coverage; unoptimized"}[i])
		c.put("refused", 100+i)
		c.put("failed", 200+i)
		a, b := &r.Processes[0], &r.Processes[1]
		user, system := *a.UserNs+*b.UserNs, *a.SystemNs+*b.SystemNs
		c.put("user_ns", user)
		c.put("system_ns", system)
		c.put("server_usage_from", "server")
		c.put("cpu_seconds_per_gb", float64(user+system)/(float64(r.Counts.Delivered)*float64(r.Case.Payload)))
		c.put("max_rss_bytes", *a.MaxRSSBytes+*b.MaxRSSBytes)
		c.put("voluntary_switches", *a.VoluntarySwitches+*b.VoluntarySwitches)
		c.put("involuntary_switches", *a.InvoluntarySwitches+*b.InvoluntarySwitches)
		generated = c.putOtherFactors(&r.Case.Case)
		want = append(want, c)
	}
	rows := aggregated(t, root, "runs", "csv")
	for i, r := range bycase.Group(records) {
		want[i].put("cell_id", r.ID)
	}
	check(t, aggregate.RunColumns(), rows, want, generated...)
}

// Every column of the cells table must hold the figure that it names.
func TestCellColumnsHoldTheirFigures(t *testing.T) {
	root := filepath.Join(t.TempDir(), "results")
	rng := rand.New(rand.NewPCG(3, 4))
	s := &store.Session{SessionID: sampleID(2, 1), Kind: store.SessionKindGrid, StartedAt: time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC), Trials: ptr(1), Grid: &store.SessionGrid{Name: "g"}}
	var records []*runrecord.Record
	add := func(c workload.Case, trial int, speed float64, edit func(r *runrecord.Record)) {
		n := len(records) + 1
		r := sample{workload: c, session: s.SessionID, id: sampleID(2, n+1), trial: trial, order: n, build: sampleBuild(sampleTree, true), speed: speed, messages: 12_000}.record(rng)
		r.Arm, r.Env, r.Lossless, r.Perturbed = ptr("the-arm"), map[string]string{"GOGC": "50"}, runrecord.LosslessAlmost, []string{"qlog"}
		r.Build.Coverage = true
		edit(r)
		records = append(records, r)
	}
	c, err := workload.Case{
		Payload: 4096, Batch: 64, Fanout: 3, Load: workload.LoadClosed, Acks: workload.AcksPerBatch, Inflight: 5, Publishers: 6, Streams: 2, PubConns: 4, PubStreamsPerConn: 15, SubConns: 1, Profile: "throughput",
		Sharding: workload.ShardingRR, Encoding: workload.EncodingJSON, Policy: workload.PolicyProduction, Topology: workload.TopologySplit,
		Link: levels.Link{RTT: time.Millisecond}, Procs: 7, CPUs: "broker=0", TimerSlack: workload.TimerSlack(time.Millisecond),
		BrokerSet: map[string]string{"log_capacity": "9"},
	}.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	// Each figure has another number of trials, so that n and coverage differ too.
	for trial := 1; trial <= 14; trial++ {
		speed := 1 + float64(trial)/100
		if trial == 3 {
			speed = 0.3 // a slow trial
		}
		add(c, trial, speed, func(r *runrecord.Record) {
			switch trial {
			case 1, 2, 3, 4, 5:
				r.Host.Noise.Grade = "noisy"
			}
			*r.Processes[0].UserNs += int64(trial) * 1e7
			until := func(last int, base int64) *int64 {
				if trial > last {
					return nil
				}
				return ptr(base + int64(trial*trial))
			}
			r.Backlog = &runrecord.Backlog{
				CatchUpNs: until(10, 100), PublishBefore: &runrecord.Distribution{P99Ns: until(11, 200)},
				PublishFill: &runrecord.Distribution{P99Ns: until(12, 300)}, PublishDrain: &runrecord.Distribution{P99Ns: until(13, 400)},
				Read: &runrecord.BacklogRead{FirstMessageNs: until(2, 1200)},
			}
			stop := func(ns *int64) *runrecord.Stop {
				if ns == nil {
					return nil
				}
				return &runrecord.Stop{Ns: *ns}
			}
			r.Steps = &runrecord.Steps{Recovery: runrecord.Recovery{MedianNs: until(14, 2e7)}}
			r.Fault = &runrecord.Fault{DeliveryStop: stop(until(8, 600)), PublishStop: stop(until(7, 700))}
			r.Crowd = &runrecord.Crowd{
				Idle:  &runrecord.Arrivals{Latency: &runrecord.Distribution{N: 10, P50Ns: until(6, 800), P99Ns: until(5, 900)}},
				Churn: &runrecord.Arrivals{Latency: &runrecord.Distribution{P50Ns: until(4, 1000)}},

				ServerBytesBefore: ptr(int64(0)), ServerBytesAfter: until(3, 11000),
			}
			if trial <= 9 {
				r.Backlog.DrainBytesPerSec = ptr(500 + float64(trial))
			}
			if trial > 13 {
				r.Rates.DeliveredBytesPerSec = nil
			}
			if trial > 12 {
				r.Latency.EndToEnd.P50Ns = nil
			}
			if trial > 11 {
				r.Latency.EndToEnd.P99Ns = nil
			}
			if trial > 9 {
				r.Rates.DeliveredMsgsPerSec = nil
			}
			if trial > 10 {
				r.Rates.PublishedMsgsPerSec = nil
			}
			if trial > 7 {
				r.Processes = nil
			}
		})
	}
	for _, kind := range []struct {
		trials int
		edit   func(r *runrecord.Record)
	}{
		{2, func(r *runrecord.Record) { r.Valid, r.Reasons = false, []string{"shortfall: 3"} }},
		{3, func(r *runrecord.Record) {
			r.Valid, r.Error, r.Reasons = false, ptr("killed"), []string{"no result: killed"}
		}},
		{4, func(r *runrecord.Record) { r.Valid, r.Interrupted, r.Error = false, true, ptr("interrupted") }},
		{6, func(r *runrecord.Record) { r.Host.Noise.Grade = "noisy" }}, // repeats of trial 6, which was quiet
	} {
		for range kind.trials {
			add(c, 6, 1, kind.edit)
		}
	}
	relay := workload.Case{Probe: workload.ProbeRelay, Payload: 4096, Batch: 64, Fanout: 3, Topology: workload.TopologySplit}
	add(relay, 1, 2, func(r *runrecord.Record) { r.Kind, r.Build.PGO = "relay", true })
	add(workload.Case{Payload: 4096, Rate: 5000, Fanout: 3}, 1, 1, func(r *runrecord.Record) { r.Backlog, r.Fault = records[0].Backlog, records[0].Fault })
	for i, r := range []*runrecord.Record{records[0], records[len(records)-2], records[len(records)-1]} {
		r.Case.Key = r.Case.Case.Key()
		s.Grid.Cases = append(s.Grid.Cases, store.SessionCase{Name: fmt.Sprint("cell ", i), Key: r.Case.Key})
	}
	writeSession(t, root, s, records)

	g := bycase.NewGrouper()
	g.KeepHistograms = true
	for _, r := range records {
		g.Add(r)
	}
	all := g.Cases()
	ceilings := bycase.Ceilings(all)
	var want []columns
	var generated []string
	for i := range all {
		x, k := &all[i], columns{}
		for name, v := range map[string]any{
			"cell_id": x.ID, "cell": fmt.Sprint("cell ", i), "session_ids": s.SessionID, "kind": x.Kind, "arm": "the-arm",
			"key": x.Key, "probe": x.Case.Probe, "transport": x.Case.Transport, "payload": 4096, "batch": x.Case.Batch, "fanout": 3, "load": x.Case.Load, "rate": []any{"", "", 5000.0}[i], "arrival": []string{"", "", "constant"}[i],
			"acks": x.Case.Acks, "inflight": x.Case.Inflight, "publishers": x.Case.Publishers, "streams": x.Case.Streams, "pub_conns": x.Case.PubConns,
			"pub_streams_per_conn": x.Case.PubStreamsPerConn, "sharding": x.Case.Sharding, "sub_conns": x.Case.SubConns,
			"encoding": x.Case.Encoding, "policy": x.Case.Policy, "topology": x.Case.Topology, "profile": x.Case.Profile, "lab": "",
			"system": x.Case.System, "ramp": "", "backlog": "none", "link": x.Case.Link, "procs": x.Case.Procs, "cpus": x.Case.CPUs, "timer_slack": x.Case.TimerSlack, "awake": x.Case.Awake,
			"settings": []string{"broker.log_capacity=9", "", ""}[i], "measures": []string{"throughput", "throughput", "latency"}[i],
			"asked_send_window": 64 << 20, "commit": *x.Build.Commit, "dirty": true, "tree_digest": sampleTree, "bench_digest": "b3nc4", "binary_sha256": *x.Build.BinarySHA256,
			"go": "go1.26.8", "quic_go": "v0.65.0", "pgo": i == 1, "build_flags": "coverage", "host": sampleHost, "env": "GOGC=50", "lossless": "almost", "perturbed": "qlog",
			"n": x.N, "invalid": x.Invalid, "failed": x.Failed, "interrupted": x.Interrupted, "superseded": x.Superseded, "noisy": x.Noisy,
			"reasons": []string{"3 x no result; 2 x shortfall", "", ""}[i], "publishable": x.Publishable, "of_relay": ceilings[x.ID].Share, "main_unit": x.Main.Metric.Unit(),
			"slow_trials": x.SlowModes.K, "slow_of": x.SlowModes.N, "slow_share": x.SlowModes.Share, "slow_share_low": x.SlowModes.Low, "slow_share_high": x.SlowModes.High,
			"latency_kind": x.Case.LatencyKind(), "config": "broker.log_capacity=1024",
		} {
			k.put(name, v)
		}
		marks := func(list []bycase.Mark) string {
			return strings.ReplaceAll(strings.Trim(fmt.Sprint(list), "[]"), " ", "; ")
		}
		k.put("marks", marks(x.Marks))
		k.put("caveats", marks(x.Caveats))
		for name, f := range map[string]bycase.Figure{
			"main": x.Main, "end_to_end_p50_ns": x.P50, "end_to_end_p99_ns": x.P99, "delivered_msgs_per_sec": x.Rate, "cpu_seconds_per_gb": x.CPUPerGB,
			"drain_bytes_per_sec": x.Figure(runrecord.DrainBytesPerSec), "catch_up_ns": x.Figure(runrecord.CatchUp), "publish_p99_before_ns": x.Figure(runrecord.PublishP99Before),
			"publish_p99_fill_ns": x.Figure(runrecord.PublishP99Fill), "publish_p99_drain_ns": x.Figure(runrecord.PublishP99Drain),
			"recovery_ns":            x.Figure(runrecord.RecoveryTime),
			"first_message_ns":       x.Figure(runrecord.FirstMessage),
			"published_msgs_per_sec": x.Figure(runrecord.PublishedMsgsPerSec),
			"delivery_stop_ns":       x.Figure(runrecord.DeliveryStop), "publish_stop_ns": x.Figure(runrecord.PublishStop),
			"connect_p50_ns": x.Figure(runrecord.ConnectP50), "connect_p99_ns": x.Figure(runrecord.ConnectP99), "churn_p50_ns": x.Figure(runrecord.ChurnP50),
			"server_cpu_ns_per_conn": x.Figure(runrecord.ServerCPUPerConn), "server_bytes_per_conn": x.Figure(runrecord.ServerBytesPerConn),
		} {
			k.put(name+"_n", f.N)
			k.put(name+"_median", f.Median)
			k.put(name+"_low", f.Low)
			k.put(name+"_high", f.High)
			k.put(name+"_coverage", f.Coverage)
			k.put(name+"_worst", f.Worst)
			k.put(name+"_spread", f.Spread)
		}
		d, err := x.EndToEnd()
		if err != nil {
			t.Fatal(err)
		}
		for name, v := range map[string]*int64{"n": &d.N, "p50_ns": d.P50Ns, "p90_ns": d.P90Ns, "p99_ns": d.P99Ns, "p999_ns": d.P999Ns, "max_ns": d.MaxNs} {
			k.put("merged_end_to_end_"+name, *v)
		}
		k.put("merged_end_to_end_hdr", *d.HDR)
		generated = k.putOtherFactors(&x.Case.Case)
		want = append(want, k)
	}
	aliases := append(generated, "slow_of", "ramp") // equal to main_n, and as empty as lab
	// A coverage follows from n alone, and there are too few trials to give each figure its own n.
	aliases = append(aliases, "drain_bytes_per_sec_coverage", "publish_p99_before_ns_coverage", "publish_p99_fill_ns_coverage", "publish_p99_drain_ns_coverage",
		"delivery_stop_ns_coverage", "publish_stop_ns_coverage", "published_msgs_per_sec_coverage", "recovery_ns_n", "recovery_ns_coverage")
	for _, name := range []string{"connect_p50_ns", "connect_p99_ns", "churn_p50_ns", "server_cpu_ns_per_conn", "server_bytes_per_conn"} {
		aliases = append(aliases, name+"_n", name+"_coverage", name+"_low", name+"_high", name+"_worst") // of so few, these are the range
	}
	check(t, aggregate.CellColumns(), aggregated(t, root, "cells", "csv"), want, aliases...)
}
