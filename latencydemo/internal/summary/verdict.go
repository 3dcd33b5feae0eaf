package summary

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/judge/proviso"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/show/runkind"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// verdict adds the first lines of a summary: whether the run is valid, and its main result.
//
//	valid       178.0 MB/s   43.5k msg/s delivered to 1 subscriber
//
// For an invalid run, the reasons come first and the result is labelled "do not use". Heavy noise stands above the result.
func (s *summary) verdict(verbose bool) {
	figure, text := s.mainFigure()
	text = s.provisos().Before(s.withOwnDelays(text))
	if s.run.Valid {
		PrintHeavyNoise(s.Page, s.run)
		s.Verdict(display.Good, "valid", figure, "%s", text)
	} else {
		s.invalidReasons(verbose)
		PrintHeavyNoise(s.Page, s.run)
	}
	s.add(s.extras.Limits)
	if s.run.Outages != nil {
		s.outages()
	}
	restReplacesResult := s.run.Outages != nil && s.run.Fault == nil // it does not say how long a planned fault stopped the messages
	if !s.run.Valid && figure != "" && !restReplacesResult {
		s.Line("do not use", "%s   %s", figure, text)
	}
	if b := s.run.Bottleneck; verbose || b == nil || b.Code != runrecord.BottleneckOthers || len(heavyThefts(s.run)) == 0 { // NOISY says it
		PrintBottleneck(s.Page, b.Lines())
	}
	s.path()
	PrintPromise(s.Page, s.run.Case.System, s.run.Promise.String())
	if text := protocolOf(s.run.Config.System); text != "" {
		s.Line("protocol", "%s", text)
	}
	if v := s.run.Versions; v != nil && verbose {
		s.Line("versions", "server %s, client %s", optional.Text(v.Server), optional.Text(v.Client))
	}
	if verbose {
		s.containers()
	}
	if len(s.run.Perturbed) > 0 {
		causes := strings.Join(s.run.Perturbed, ", ")
		s.Toned(display.Doubtful, "perturbed", "by %s: do not compare this run with others", causes)
	}
}

// PrintBottleneck adds the lines of a bottleneck, which belong directly below the result.
func PrintBottleneck(p *display.Page, lines []string) {
	for i, line := range lines {
		if strings.Contains(line, runrecord.Investigation) {
			p.Command("", line)
		} else {
			p.Line(phrase.Either(i == 0, "bottleneck", ""), "%s", line)
		}
	}
}

// path says between which streams the figures were measured, if those are two, and what others have sent there.
func (s *summary) path() {
	switch p := s.run.Path; {
	case p == nil:
		PrintOthers(s.Page, s.run)
	case p.Others > 0:
		s.Line("path", "%s; ignored %s of other people", p, phrase.Plural(p.Others, "delivery", "deliveries"))
	default:
		s.Line("path", "%s", p)
	}
	if p := s.run.Path; p != nil {
		s.missingOnPath(p)
	}
}

// missingOnPath says what the ends know of the missing deliveries.
func (s *summary) missingOnPath(p *runrecord.Path) {
	for _, end := range []*runrecord.PathEnd{&p.Near, &p.Far} {
		if end.Dropped > 0 {
			s.Line("", "the server of %s has dropped %s during the run", end, phrase.Count(end.Dropped, "message"))
		}
	}
	if p.Owed > 0 { // the reason says the rest
		return
	}
	if held := p.Near.Holds; held != nil && held.Deliveries > 0 && !s.run.Has(finding.CodePathMissing) {
		s.Line("", "%s still holds %s of the missing messages", &p.Near, held)
	}
	if p.WaitedNs > 0 {
		s.Line("", "the run waited %s after the last delivery; --idle-timeout waits longer", phrase.Duration(p.WaitedNs))
	}
}

// PrintOthers says how much of other people's traffic the trials of a case have met together, if any.
func PrintOthers(p *display.Page, trials ...*runrecord.Record) {
	var n int64
	for _, r := range trials {
		n += r.Counts.Others
	}
	switch {
	case n == 0:
	case workload.Has(&trials[0].Case.Case, workload.NoDeliveries):
		p.Line("others", "ignored %s of other people in the final read", phrase.Count(n, "message"))
	default:
		p.Line("others", "ignored %s of other people", phrase.Plural(n, "delivery", "deliveries"))
	}
}

// provisos returns those that mainFigure does not state itself.
func (s *summary) provisos() proviso.Set {
	all := proviso.Of(s.run).Without(proviso.Timeout)
	if s.run.Case.Burst > 0 {
		return all.Without(proviso.Dropped, proviso.Lost)
	}
	return all
}

// headTellsOfDelays reports whether the first lines already say that the machine or the clients have distorted the figures.
func (s *summary) headTellsOfDelays() bool { return s.showsObscured() || len(heavyThefts(s.run)) > 0 }

// showsObscured reports whether the bench's own delays could explain a percentile of the short summary, which lacks most of the acks'.
func (s *summary) showsObscured() bool {
	r := s.run
	if label, _ := r.OwnDelays.LowestObscured(); label == "" || r.Case.RunKind().OfCrowd {
		return false
	}
	main, _ := runkind.MainLatency(r)
	return main == r.Latency.AckRTT || slices.ContainsFunc(r.OwnDelays.EndToEnd, runrecord.OwnShare.Obscured) ||
		slices.ContainsFunc(r.Case.ComparedMetrics(), func(m runrecord.Metric) bool { return m.Obscured(r) != nil })
}

// withOwnDelays adds to the text of the first line the percentile that the bench's own delays could explain, if there is one.
// Heavy noise has its own line, which casts doubt on every figure.
func (s *summary) withOwnDelays(text string) string {
	kind := s.run.Case.RunKind()
	label, share := s.run.OwnDelays.LowestObscured()
	if !s.showsObscured() || len(heavyThefts(s.run)) > 0 {
		return text
	}
	own := fmt.Sprintf("%s of %s may be from our clients", phrase.Duration(share.OwnNs), label)
	if mayBeWrapped := !s.provisos().IsZero(); mayBeWrapped && kind.Metrics[0].Obscured(s.run) != nil {
		return own + "; " + text
	}
	return text + "; " + own
}

// protocolOf returns what client and server have agreed on, such as "MQTT 5, TLS 1.3, TLS_AES_128_GCM_SHA256".
func protocolOf(settings map[string]runrecord.Setting) string {
	var parts []string
	for _, key := range []string{runrecord.ProtocolKey, runrecord.TLSVersionKey, runrecord.TLSCipherKey} {
		if value, known := settings[key].Value.(string); known {
			parts = append(parts, value)
		}
	}
	return strings.Join(parts, ", ")
}

// invalidReasons lists why the run is invalid. Unless verbose is set, it lists only the first few
// reasons.
func (s *summary) invalidReasons(verbose bool) {
	const maxBriefReasons = 3
	shown := s.run.Reasons
	if !verbose && len(shown) > maxBriefReasons {
		shown = shown[:maxBriefReasons]
	}
	for _, reason := range shown {
		s.Toned(display.Bad, "INVALID RUN", "%s", reason)
	}
	if omitted := len(s.run.Reasons) - len(shown); omitted > 0 {
		s.Line("", "and %d more reasons: %s", omitted, verboseHint)
	}
	if advice := s.run.Hint(); advice != "" {
		s.Line("hint", "%s", advice)
	}
}

// mainFigure returns the main result for this kind of workload, such as "178.0 MB/s", and a text
// that explains the figure. The figure is "" if nothing was measured.
func (s *summary) mainFigure() (figure, text string) {
	counts := &s.run.Counts
	switch {
	case counts.Published == 0 && counts.Delivered == 0:
		return "", ""
	case s.run.Case.Burst > 0 && !counts.ExpectedUnknown:
		return fmt.Sprintf("%d of %d", counts.Delivered, counts.Expected), "deliveries of a burst arrived"
	}
	return runkind.Of(&s.run.Case).Headline(s.run)
}

// PrintPromise adds the delivery guarantee of a third-party system, if known. It adds nothing for
// Felix, our own broker.
func PrintPromise(p *display.Page, system workload.System, promise string) {
	if promise != "" && system != workload.SystemFelix {
		p.Line("guarantee", "%s: %s", system, promise)
	}
}
