package trial

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/cli/failures"
	"felix/internal/record/finding"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/harm"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/target/sut"
)

// admitLoad refuses a load for which this machine or a server in use has no room, and begins to guard any other.
func (s *system) admitLoad(ctx context.Context) (err error) {
	p := s.sides.plan
	volume, err := p.AdmitVolume()
	if err != nil {
		return err
	}
	if p.UsersServer && !p.Rehearsal { // the volume of any other was known before its start
		for _, text := range volume {
			failures.WriteNotice(p.Stderr, text)
		}
	}
	if s.guard, err = sut.NewGuard(ctx, p, s.target, s.access); s.guard == nil {
		return err
	}
	s.access.Guard, s.access.ReportDeliveries = s.guard, s.guard.NeedsDeliveries()
	s.notices, err = s.guard.Admit()
	return err
}

// check refuses a server through which no message passes, and a stream to which others publish.
func (s *system) check(ctx context.Context) (err error) {
	if prober, ok := s.target.(sut.Prober); ok {
		if err := prober.Probe(ctx, s.access); err != nil {
			return err
		}
	}
	s.checked, err = target.Check(ctx, s.sides.plan, s.access, s.admitUnheard)
	if finding.CodeOf(err) == finding.CodeOthersPublish {
		return &cli.UsageError{Err: err, Hint: s.wayOut()}
	}
	return err
}

// admitUnheard decides on a load whose stream the bench cannot listen to. That the server may discard it harms nobody.
func (s *system) admitUnheard(why error) error {
	p := s.sides.plan
	var harms []string
	if s.access.Exclusive {
		harms = append(harms, "others publish to "+s.access.StreamName(0))
	}
	if p.Path == nil {
		harms = append(harms, "the server discards the load")
	}
	doubt := harm.Doubt{Text: fmt.Sprintf("%s, because it could not listen: %v", strings.Join(harms, " or that "), why)}
	if optional.OrZero(s.access.Prepared).Facts.NoListening == "" {
		doubt.Remedy = "let the user read " + s.access.StreamName(0)
	}
	notices, err := harm.Doubts{doubt}.Admit(p.AllowUnchecked || !s.access.Exclusive)
	s.notices = append(s.notices, notices...)
	s.sides.log.Add(notices...)
	return err
}

// wayOut is the hint for a stream to which others publish.
func (s *system) wayOut() string {
	if s.sides.plan.Path != nil {
		return "let your bridge or service read a stream that nobody else writes, and name that with --stream"
	}
	return cmp.Or(s.guard.WayOut(), finding.CodeOthersPublish.Info().Hint)
}

// tellNotices says what the load may do to others, while the user can still interrupt it.
func (s *system) tellNotices() {
	for _, notice := range s.notices {
		failures.WriteNotice(s.sides.plan.Stderr, notice.Text)
	}
}

// concludeGuard tells the guard which of the server's drops may be those of the load. l may be nil. Its clients must still be there.
func (s *system) concludeGuard(l *load) {
	if s.guard == nil || l == nil || l.warmup == nil || l.measured == nil && l.log.ReachedMeasuring() {
		return
	}
	var published int64
	for _, n := range slices.Concat(l.warmup.Counts, optional.OrZero(l.measured).Counts) {
		published += n
	}
	subs := l.deliveries()
	s.guard.Conclude(published, warmupArrived(subs)+arrived(subs))
}

// awaitDrops waits until a server that tells its drops only now and then has told those of the whole load.
func (s *system) awaitDrops(ctx context.Context) {
	if s.guard == nil || s.sides.plan.Rehearsal {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, role.DropsRenewal)
	defer cancel()
	s.guard.AwaitCounts(ctx)
}

// closeGuard adds what the servers have counted. Harm comes before all other findings, and so stands in the first line.
func (s *system) closeGuard() {
	if s.guard == nil {
		return
	}
	const patience = 3 * time.Second // the server may be frozen
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	s.sides.log.addFirst(s.guard.Close(ctx)...)
}

// aboutOthers returns the warnings that concern the other users of the server. broker holds those of its side.
func (s *system) aboutOthers(broker finding.Findings) finding.Findings {
	codes := []finding.Code{finding.CodeNotRuledOut, finding.CodeSmallLoad, finding.CodeSpared, finding.CodeCleanUp}
	all := slices.Concat(s.sides.log.Findings, broker).Distinct()
	return slices.DeleteFunc(all, func(f finding.Finding) bool { return !slices.Contains(codes, f.Code) })
}

// tellRemains names what stays on the server of a trial that leaves no record.
func (s *system) tellRemains(broker finding.Findings) {
	for _, f := range s.aboutOthers(broker) {
		if f.Code == finding.CodeSpared {
			failures.WriteNotice(s.sides.plan.Stderr, f.Text)
		}
	}
}
