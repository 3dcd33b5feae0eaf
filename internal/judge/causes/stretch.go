package causes

import (
	"fmt"
	"slices"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// stretch gathers what server, clients, machine and network did during the part of a run that made its result. The rules get their
// values from it. What was not seen is zero.
type stretch struct {
	*runrecord.Record // of the whole run
	observed          *Observed
	span              Span
	result
	activity runrecord.Activity // the stretch's part of that in the record

	others                    float64 // the CPUs that other programs used on this machine
	steal, stopped, throttled float64 // shares of the time
	quota                     quota

	loads    loads
	senders  senders // which have counters only for the whole run
	reported reported
	stalls   stalls
}

// stretchOf returns a part of a run that has lasted for wholeNs. The record has exact counters of the whole run, and the samples
// tell how much of each falls into the part.
func stretchOf(r *runrecord.Record, o *Observed, span Span, wholeNs int64) *stretch {
	t := &stretch{Record: r, observed: o, span: span, activity: optional.OrZero(r.Activity), quota: bindingQuota(r)}
	t.length = length(span.Length())
	partOf := func(field) float64 { return 1 }
	reportedPartOf := func(int, figure) float64 { return 1 }
	if span == (Span{0, wholeNs}) {
		t.senders = sendersOf(r, t.length)
	} else {
		partOf = func(f field) float64 { return o.sum(f, span) / max(1, o.sum(f, always)) }
		reportedPartOf = func(node int, f figure) float64 {
			inPart, partLength := o.reportedIn(span, node, f)
			inAll, length := o.reportedIn(always, node, f)
			return inPart / max(1, partLength) / (max(1, inAll) / max(1, length))
		}
		t.activity = partOfActivity(t.activity, partOf)
	}
	noise, all := optional.OrZero(r.Host.Noise), t.share(wholeNs)
	t.others = optional.OrZero(noise.OthersCPU) * float64(max(1, t.activity.CPUs)) * all * partOf(othersCPUNs)
	t.steal = optional.OrZero(noise.Steal) * all * partOf(stealNs)
	t.throttled = t.share(t.quota.Ns) * partOf(throttledNs)
	if !inProcess(&r.Case.Case) { // or else the bench has stopped with it
		t.stopped = t.share(optional.OrZero(optional.OrZero(r.Activity).Server).StoppedNs) * partOf(stoppedNs)
	}
	t.readLoads()
	t.reported, t.loads.reported = reportedBy(r, t.length, reportedPartOf)
	return t
}

func partOfActivity(whole runrecord.Activity, partOf func(field) float64) runrecord.Activity {
	a := runrecord.Activity{CPUs: whole.CPUs}
	if part := partOf(serverCPUNs); whole.Server != nil && part > 0 {
		a.Server = new(scaled(*whole.Server, part, partOf(serverWaitNs)))
		for _, w := range whole.Server.Waits {
			part := partOf(waitedNs[w.Kind])
			w.Ns, w.LongNs, w.Looks = times(w.Ns, part), times(w.LongNs, part), times(w.Looks, part)
			a.Server.Waits = append(a.Server.Waits, w)
		}
	}
	if part := partOf(clientsCPUNs); part > 0 {
		for _, c := range whole.Clients {
			a.Clients = append(a.Clients, scaled(c, part, part))
		}
	}
	return a
}

// scaled returns a part of what a program ran and of what it waited for a CPU, without its other waits.
func scaled(p runrecord.ProgramActivity, ran, queued float64) runrecord.ProgramActivity {
	p.RunNs, p.RunQueueNs, p.Looks = times(p.RunNs, ran), times(p.RunQueueNs, queued), times(p.Looks, ran)
	p.Threads, p.Waits = slices.Clone(p.Threads), nil
	for i := range p.Threads {
		th := &p.Threads[i]
		th.RunNs, th.RunQueueNs = times(th.RunNs, ran), times(th.RunQueueNs, queued)
	}
	return p
}

func (t *stretch) fromStart() bool                { return t.span.From == 0 }
func (t *stretch) limits() runrecord.ServerLimits { return optional.OrZero(t.ServerLimits) }

// announced returns the share of the run for which the server has told our clients to hold back.
func (t *stretch) announced() float64 { return ratio(t.limits().ThrottledNs, t.Rates.WindowNs) }

// length is that of a stretch, in ns.
type length float64

func (l length) share(ns int64) float64 { return float64(ns) / float64(l) }
func (l length) perSec(n int64) float64 { return l.share(n) * float64(time.Second) }

func inProcess(c *workload.Case) bool              { return c.Topology == workload.TopologyInprocess }
func onPath(r *runrecord.Record, o *Observed) bool { return o.Path || r.Path != nil }

// hasServer reports whether anything stands between the publishers and the subscribers.
func hasServer(c *workload.Case) bool { return c.Probe.Hops() > 1 }

func ratio(a, b int64) float64          { return float64(a) / float64(max(1, b)) }
func times(n int64, part float64) int64 { return int64(float64(n) * part) }
func percent(share float64) string      { return fmt.Sprintf("%.0f %%", 100*min(1, share)) }
func duration(ns float64) string        { return phrase.Duration(int64(ns)) }
func kilobytes(n int64) string          { return phrase.Digits(float64(n)/1000) + " kB" }
