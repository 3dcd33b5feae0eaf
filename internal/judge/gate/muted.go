package gate

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/felix/settings"
	"felix/internal/judge/unvaried"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// A gate's cases are chosen to vary little: they bind the server to one CPU, and keep its queues short. Some settings have nothing to
// work on there, so their comparison finds no difference whatever they do elsewhere.

// muting is a property of a case that takes the purpose from some settings.
type muting struct {
	holds    func(*workload.PlannedCase) bool
	settings []string // as in --head-set
	why      string   // %s stands for the cases
}

var mutings = []muting{
	{
		holds:    func(c *workload.PlannedCase) bool { return len(c.Case.CPUs.Of(workload.RoleBroker)) == 1 },
		settings: []string{"procs", "env.GOMAXPROCS", "broker.core_shards", "broker.pub_workers_per_conn"},
		why:      "as it does with several CPUs: %s binds the server to one",
	},
	{
		holds: keepsQueuesShort,
		settings: []string{
			"policy", "send_window",
			"broker.pub_ingress_wait", "broker.publish_queue_wait_timeout_ms", "broker.pub_inflight_bytes", "broker.pub_conn_inflight_bytes",
			"broker.pub_queue_depth", "broker.subscriber_queue_capacity", "broker.subscriber_queue_max_bytes", "broker.subscriber_queue_policy",
			"broker.subscriber_queue_max_bytes_total", "broker.subscriber_lane_queue_depth", "broker.subscriber_lane_queue_policy",
			"broker.subscriber_egress_max_bytes",
			"client.publish_queue_depth", "client.publish_inflight_bytes", "client.client_sub_queue_capacity", "client.client_sub_queue_policy",
			"transport.conn_recv_window", "transport.stream_recv_window", "transport.udp_send_buffer", "transport.udp_recv_buffer",
			"transport.recv_gate_bytes",
			"system.max_pending", "system.write_deadline", "system.max_queued_messages",
		},
		why: "as it does when queues fill: %s keeps them short",
	},
}

func keepsQueuesShort(c *workload.PlannedCase) bool {
	waitsForEach := c.Case.Load == workload.LoadClosed && c.Case.LatencyKind() == workload.KindLatency
	hasSmallLead := c.Case.Load == workload.LoadSaturate && c.Case.Lead == 0
	hasSlowReader := len(c.Case.Slow) > 0 || len(c.Case.Stall) > 0
	return (waitsForEach || hasSmallLead || c.Cost) && !hasSlowReader
}

// MutedSettings names the settings in which the arms differ although no proved case lets them work, in one sentence for each reason.
func (x *Experiment) MutedSettings() (sentences []string) {
	varied, cases, hint := x.variedSettings(), "every proved case", ". Try --grid ci-throughput"
	if x.Kind == KindRank { // which has no grids
		cases, hint = "this case", ""
	}
	for _, m := range mutings {
		muted := slices.DeleteFunc(slices.Clone(varied), func(name string) bool { return !slices.Contains(m.settings, name) })
		if len(muted) > 0 && x.allProvedCases(m.holds) {
			sentences = append(sentences, phrase.List(muted)+" could not matter "+fmt.Sprintf(m.why, cases)+hint)
		}
	}
	return sentences
}

// afterMutedSettings returns the reasons of a verdict with MutedSettings before them.
func (x *Experiment) afterMutedSettings(reasons []verdict.Reason) []verdict.Reason {
	return after(x.MutedSettings(), reasons)
}

// afterUnreached returns the reasons of a verdict after the settings of the arms that nobody got.
func (x *Experiment) afterUnreached(reasons []verdict.Reason, records []*runrecord.Record) []verdict.Reason {
	var sides []unvaried.Reach
	for _, a := range x.Arms {
		if i := slices.IndexFunc(records, func(r *runrecord.Record) bool { return r.Valid && optional.OrZero(r.Arm) == a.Name }); i >= 0 {
			sides = append(sides, unvaried.ReachOf(records[i], a.Set...))
		}
	}
	return after(unvaried.Unreached(sides...), reasons)
}

func after(sentences []string, reasons []verdict.Reason) []verdict.Reason {
	for _, sentence := range slices.Backward(sentences) {
		reasons = slices.Insert(slices.Clip(reasons), 0, verdict.Reason{}.Saying("%s", sentence))
	}
	return reasons
}

func (x *Experiment) allProvedCases(holds func(*workload.PlannedCase) bool) bool {
	for _, a := range x.Arms {
		if a.Grid == nil {
			return false
		}
		for i := range a.Grid.Cells {
			if c := &a.Grid.Cells[i]; !c.IsOnlyScouted(x.Spec.Scouting) && !holds(c) {
				return false
			}
		}
	}
	return true
}

// variedSettings returns the sorted names of the settings that not all arms have at the same level. A variable of Felix goes by the
// name of its setting.
func (x *Experiment) variedSettings() (names []string) {
	for _, a := range x.Arms {
		for _, setting := range a.Set {
			if slices.ContainsFunc(x.Arms, func(other Arm) bool { return !slices.Contains(other.Set, setting) }) {
				name, _, _ := strings.Cut(setting, "=")
				names = append(names, settingOfVariable(name))
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func settingOfVariable(name string) string {
	for _, key := range settings.Keys() {
		if name == "env."+key.Env {
			return key.Section + "." + key.Name
		}
	}
	return name
}
