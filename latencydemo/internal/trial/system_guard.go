package trial

import (
	"context"
	"slices"
	"time"

	"felix/internal/cli/failures"
	"felix/internal/record/finding"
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

// tellNotices says what the load may do to others, while the user can still interrupt it.
func (s *system) tellNotices() {
	for _, notice := range s.notices {
		failures.WriteNotice(s.sides.plan.Stderr, notice.Text)
	}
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
	codes := []finding.Code{finding.CodeRetention, finding.CodeNotRuledOut, finding.CodeSpared, finding.CodeCleanUp}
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
