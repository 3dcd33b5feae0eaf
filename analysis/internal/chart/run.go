package chart

import (
	"fmt"
	"io/fs"
	"strings"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/show/explained"
	"felix/internal/show/explained/episodetext"
	"felix/internal/show/runkind"
	"felix/internal/small/optional"
)

// Run holds the two pictures of a single benchmark run: its metrics over time, and the flow of its
// messages from publisher to subscriber.
type Run struct {
	Timeline Timeline
	Flow     Flow
	Leads    bool // its pictures come before those of the cells, as a course of events explains their figures
}

// FromRecord builds the pictures of one run from its record, the run's JSON result. name becomes the
// caption. files is the directory with the run's detail files, usually os.DirFS of Session.RunDir.
//
// The detail files are optional: if files is nil or a file is missing, the timeline lacks the backlog,
// the samples or the connections. If a file exists but cannot be read, FromRecord returns an error together
// with a usable Run that lacks the file's data.
func FromRecord(session, name string, r *runrecord.Record, files fs.FS) (Run, error) {
	about := About{
		Caption: name,
		Source:  SourceOf(session, &r.Build, r.Host.String()),
		Shape:   ShapeOf(&r.Case.Case),
	}
	timeline, err := timelineOf(about, r, files)
	run := Run{Timeline: timeline, Leads: timeline.Shaded != nil || len(r.Episodes) > 0}
	if r.Case.RunKind().End.HasLedger() { // which is what a flow shows
		run.Flow = flowOf(about, r)
	}
	return run, err
}

// Drawable reports whether the run has intervals or losses to show.
func (r Run) Drawable() bool { return len(r.Timeline.Intervals) > 0 || len(r.Flow.lost()) > 0 }

// addTo adds the timeline to the gallery and, if messages were lost, the flow.
func (r Run) addTo(g *gallery) {
	g.add("timeline", &r.Timeline)
	if len(r.Flow.lost()) > 0 {
		g.add("ledger", &r.Flow)
	}
}

// timelineOf returns the picture of the run over time. It is usable even if there is an error.
func timelineOf(about About, r *runrecord.Record, files fs.FS) (Timeline, error) {
	f := Timeline{About: about, Trial: trialText(r), Unit: BytesPerSec, Course: runkind.CourseOf(r), Shaded: spanOf(r)}
	f.Zero, f.WindowNs, f.Episodes = r.TimeZero.Local(), r.Rates.WindowNs, r.Episodes // local, as the log of a server
	f.Outcome = runkind.Of(&r.Case).End.Mark
	if r.Case.Payload == 0 || r.Case.RunKind().Metrics[0].Unit() != "B/s" { // the main result does not count bytes
		f.Unit = MsgsPerSec
	}
	if c := r.Case.Case; workload.Has(&c, workload.VaryingRate) && r.Slices == nil {
		f.Schedule = &Schedule{Case: c, Messages: r.Counts.Published}
	}
	f.ByCause = optional.OrZero(r.EpisodeTotals).ByCause
	for _, interval := range r.Intervals {
		f.Intervals = append(f.Intervals, Interval{Interval: interval})
	}

	var err error
	if files != nil {
		err = f.readDetailFiles(r, files)
	}
	f.Title, f.Unmarked = timelineTitle(r, f.Episodes), r.EpisodeCount()-len(f.Episodes)
	for _, d := range r.Drift {
		f.Notes = append(f.Notes, "Drift: "+inSymbols(episodetext.Drift(d))+".")
	}
	fillPublishedBytes(f.Intervals, int64(r.Case.MessageBytes()))

	if len(f.Intervals) > 0 && r.Rates.PeakBacklogBytes > 0 && r.Case.RunKind().End.AtOtherClient {
		peak := Bytes.text(float64(r.Rates.PeakBacklogBytes))
		f.Notes = append(f.Notes, "Peak backlog of the slowest subscriber: "+peak+".")
	}
	return f, err
}

// spanOf returns the period of the run's fault or pause, or nil. One that has not ended lasts to the end of the run.
func spanOf(r *runrecord.Record) *Span {
	c := runkind.CourseOf(r)
	if c.Event == "" {
		return nil
	}
	to := optional.Or(c.ToNs, max(c.FromNs, r.Rates.WindowNs))
	return &Span{Name: c.Event, From: float64(c.FromNs) / nsPerSecond, To: float64(to) / nsPerSecond}
}

func timelineTitle(r *runrecord.Record, episodes []runrecord.Episode) string {
	const title = "A run over time"
	if c := runkind.CourseOf(r); c.Result != "" {
		return title + ": " + c.Result + " " + Nanoseconds.text(float64(c.ResultNs))
	}
	if len(episodes) > 0 {
		return inSymbols(explained.Headline(episodes))
	}
	_, rate := r.CompletedRates()
	if rate != nil && r.Case.MeasuresThroughput() && r.Case.Payload > 0 {
		return title + ": " + BytesPerSec.text(*rate) + " " + r.Case.Outcome()
	}
	return title
}

// fillPublishedBytes derives PublishedBytes from the number of messages, for older records that lack it.
func fillPublishedBytes(intervals []Interval, messageBytes int64) {
	for i := range intervals {
		if intervals[i].PublishedBytes == 0 {
			intervals[i].PublishedBytes = intervals[i].Published * messageBytes
		}
	}
}

// flowOf returns the picture of where the run's messages went.
func flowOf(about About, r *runrecord.Record) Flow {
	f := Flow{About: about, Trial: trialText(r), Stations: stationsOf(r), Losses: lossesOf(r)}
	f.Title = flowTitle(&r.Counts)
	f.Notes = []string{"Losses are counted in deliveries; refused and failed ones in messages."}
	return f
}

func flowTitle(c *runrecord.Counts) string {
	if c.Lost > 0 && !c.ExpectedUnknown {
		return fmt.Sprintf("%s of %s deliveries were lost", allDigits(c.Lost), allDigits(c.Expected))
	}
	return "Where a run's messages went"
}

// The stations on the path of a message, as indexes into Flow.Stations.
const (
	atOffered = iota
	atWritten
	atReceived
	atAccepted
	atPublished
	atQueued
	atSent
	atDelivered
)

// stationsOf returns the count at each station. The first stations count messages. The broker then
// hands a message to every subscriber, so the later ones count deliveries: 100 messages for 3
// subscribers are 300 deliveries.
func stationsOf(r *runrecord.Record) []Station {
	messages := func(name string, count *int64) Station {
		return Station{Name: name, Count: count, Whole: r.Flow.Offered, Unit: "messages"}
	}
	deliveries := func(name string, count *int64) Station {
		return Station{Name: name, Count: count, Whole: r.Counts.Expected, Unit: "deliveries"}
	}
	return []Station{
		atOffered:   messages("offered", &r.Flow.Offered),
		atWritten:   messages("written", r.Flow.Written),
		atReceived:  messages("received", r.Flow.Received),
		atAccepted:  messages("accepted", r.Flow.Accepted),
		atPublished: messages("published", r.Flow.Published),
		atQueued:    deliveries("queued", r.Flow.Queued),
		atSent:      deliveries("sent", r.Flow.Sent),
		atDelivered: deliveries("delivered", &r.Flow.Delivered),
	}
}

// lossesOf returns the count of each kind of loss, with the station after which it occurs.
func lossesOf(r *runrecord.Record) []Loss {
	c := &r.Counts
	offered := r.Flow.Offered
	failed := runrecord.OfAllCauses(c.Failed)
	refused := runrecord.OfAllCauses(c.Refused)
	rest := Loss{Name: "UNACCOUNTED", After: atSent, Count: c.Known(c.Unaccounted), Whole: c.Expected, Bad: true}
	if excuse := runkind.CourseOf(r).Excuse; excuse != "" {
		rest.Name, rest.Bad = excuse, false
	}
	losses := []Loss{
		// Counted in messages.
		{Name: "failed to send", After: atOffered, Count: &failed, Whole: offered, Bad: true},
		{Name: "refused", After: atReceived, Count: &refused, Whole: offered},

		// Counted in deliveries.
		{Name: "dropped at ingress", After: atReceived, Count: c.Dropped.Ingress, Whole: c.Expected},
		{Name: "dropped by subscriber queues", After: atPublished, Count: c.Dropped.Subscriber, Whole: c.Expected},
		{Name: "dropped by writers", After: atQueued, Count: c.Dropped.Writer, Whole: c.Expected},
		{Name: "discarded on close", After: atQueued, Count: c.DiscardedOnClose, Whole: c.Expected},
		{Name: "dropped by the client", After: atSent, Count: c.Dropped.Client, Whole: c.Expected},
		rest,
	}
	if f := c.FinalRead; f != nil {
		losses = append(losses,
			Loss{Name: "stored but not delivered", After: atSent, Count: &f.Stored, Whole: c.Expected},
			Loss{Name: "fate unknown", After: atSent, Count: &f.Unknown, Whole: c.Expected})
	}
	return losses
}

// trialText identifies the run and gives its status, such as "trial 3, run 05f82e89, valid".
func trialText(r *runrecord.Record) string {
	text := "run " + store.ShortID(r.RunID) + ", " + runStatus(r)
	if r.Trial == nil {
		return text
	}
	return fmt.Sprintf("trial %d, %s", *r.Trial, text)
}

func runStatus(r *runrecord.Record) string {
	switch {
	case r.Interrupted:
		return "INTERRUPTED"
	case r.Error != nil:
		return "FAILED"
	case !r.Valid:
		return "INVALID: " + strings.Join(r.Reasons, "; ")
	}
	return "valid"
}
