// Package runkind says how each kind of run is shown: its headline, its lines in a summary, its section of a table, its panel of
// a chart and its columns in a report. Summary, tables, report and charts ask here, and know no kind of run by name. What the
// results of a kind are is decided by runrecord.RunKind.
package runkind

import (
	"fmt"
	"math"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/small/phrase"
)

// Kind says how the results of a case are shown.
type Kind struct {
	Results *runrecord.RunKind
	End     Ending

	// Headline returns the main result of a trial, such as "178.0 MB/s", and a text that explains it.
	Headline func(*runrecord.Record) (figure, text string)
	// line and progress may replace the headline in Line and ProgressText.
	line     func(*runrecord.Record) string
	progress func(*runrecord.Record) []string
	// Details add the kind's own lines to the summary of a trial, before the latencies.
	Details []func(*display.Page, *runrecord.Record)
	// course is for CourseOf. It is nil for a steady load.
	course func(*runrecord.Record) Course
	// withoutDeliveries changes the description for a run whose messages end at the server. It is nil if the same one fits.
	withoutDeliveries func(*Kind)

	Section    Section     // of the table on the terminal
	Panel      Panel       // of the chart of all trials
	Highlights []Highlight // lead a report, beside the usual latencies and rates
	Columns    []Column    // of the table in a report, beside the usual ones
	// Timeline is the heading of a run's time line, if that is the first thing to show. Otherwise it is "".
	Timeline string
}

// Ending has the words for a runrecord.Ending.
type Ending struct {
	Unit, Units string // what is counted, as "delivery" and "deliveries"
	Span        string // what a latency covers, as "end to end"
	Queueing    string // labels such a time if the queues are full
	// Mark follows a figure under a heading that speaks of deliveries, if it is about something else.
	Mark string
	// Account stands in a summary in place of the ledger of deliveries. It is nil if the trial has that ledger.
	Account func(*display.Page, *runrecord.Record)

	where func(*runrecord.Record) string // as "delivered to 2 subscribers"
}

// Section describes the part of the table on the terminal that holds the cases of a kind.
type Section struct {
	Place    int // sections are printed in this order; it is RunKind.Place
	Title    string
	Rate     bool // it has a column of messages a second
	CPU      bool // it has a column of CPU time, even if only Felix was measured
	Overload bool // the cases go into OverloadSection instead
}

// OverloadSection holds the cases that overload the system on purpose.
var OverloadSection = Section{
	Place: 40, Overload: true,
	Title: "overload: deliveries/s, share that arrived or was dropped (at checkpoint), latency of arrivals",
}

// Panel describes the axis on which the main metric is drawn.
type Panel struct {
	Place   int // panels are drawn in this order
	Heading string
	Short   string // for the title of a picture
}

// Highlight names a metric that sums up several trials.
type Highlight struct {
	Metric runrecord.Metric
	Name   string // in a report
	Label  string // on the terminal; the main metric needs none
}

// Column is a column of the table in a report.
type Column struct {
	Metric  runrecord.Metric
	Heading string
	Minor   bool // a narrow window hides it
	Detail  bool // it has no interval, and a crowded table leaves it out
}

// Course tells what happened in a trial that is more than a steady load. What does not apply is zero.
type Course struct {
	Event  string // names the period from FromNs to ToNs
	FromNs int64
	ToNs   *int64 // nil if it has not ended

	Result   string // what ResultNs is, as "delivery stopped for"
	ResultNs int64

	Phases      []Period // divide the time line
	LatencyName string   // replaces "latency" on the time line

	Excuse string // names the losses that nobody has counted as dropped, if they are allowed
	// RangesFile lists all messages that were lost, doubled or reordered. Kind.Details then has their numbers, and that
	// of the messages in doubt.
	RangesFile string
}

// Period is a part of a Course. It lasts until the next one begins.
type Period struct {
	Name   string
	FromNs *int64 // nil if the trial has not reached it
}

// kinds has a row for each of workload.RunKinds. The kind that leads fills in the description, and each kind that joins it
// changes what it must.
var kinds map[*workload.RunKind]func(*runrecord.Case, *Kind)

func init() { // the rows use Of, which uses the rows
	kinds = map[*workload.RunKind]func(*runrecord.Case, *Kind){
		workload.LatencyRun:    describeLatency,
		workload.ThroughputRun: describeThroughput,
		workload.RampRun:       describeRamp,
		workload.BacklogRun:    describeBacklog,
		workload.ConsumeRun:    describeConsuming,
		workload.FaultRun:      describeFault,
		workload.AloneRun:      describeAlone,
		workload.ReplyRun:      describeReply,
		workload.IdleRun:       describeIdle,
		workload.ChurnRun:      describeChurn,
		workload.ConnectRun:    describeConnecting,
		workload.StepsRun:      describeSteps,
	}
}

// Of returns how the results of c are shown.
func Of(c *runrecord.Case) *Kind {
	k := &Kind{Results: c.RunKind(), End: atSubscribers}
	for _, kind := range workload.KindsOf(&c.Case) {
		kinds[kind](c, k)
	}
	k.Section.Place = k.Results.Place
	return k
}

// atSubscribers is the usual Ending.
var atSubscribers = Ending{
	Unit: "delivery", Units: "deliveries", Span: "end to end", Queueing: "queueing",
	where: func(r *runrecord.Record) string {
		return "delivered to " + phrase.Count(len(r.Subscribers), ReceiverWord(&r.Case))
	},
}

// ReceiverWord names what gets each message of a stream once.
func ReceiverWord(c *runrecord.Case) string {
	return phrase.Either(c.Members() > 1, "group", "subscriber")
}

// completedText returns Record.Completed with its unit.
func completedText(r *runrecord.Record) string {
	end := Of(&r.Case).End
	return phrase.Plural(r.Completed(), end.Unit, end.Units)
}

// CourseOf returns what happened in the trial beside its load.
func CourseOf(r *runrecord.Record) Course {
	if course := Of(&r.Case).course; course != nil {
		return course(r)
	}
	if o := r.Outages; o != nil && o.Lost >= r.Counts.Unaccounted {
		return Course{Excuse: "lost in outages"}
	}
	return Course{}
}

// Line returns the main result of the trial, aligned for a list of the trials of one case.
func Line(r *runrecord.Record) string {
	k := Of(&r.Case)
	if k.line != nil {
		return k.line(r)
	}
	figure, text := k.Headline(r)
	return fmt.Sprintf("%12s %s", figure, text)
}

// ProgressText returns the main results of the trial for a list of many cases, as "43.5k msg/s" and "178.0 MB/s". It returns
// none if they are unknown.
func ProgressText(r *runrecord.Record) []string {
	k := Of(&r.Case)
	if k.progress != nil {
		return k.progress(r)
	}
	main := k.Results.Metrics[0]
	if value := main.Value(r); !math.IsNaN(value) {
		return []string{main.Label() + " " + phrase.Quantity(main.Unit(), value)}
	}
	return nil
}
