package trial

import (
	"context"
	"errors"
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/cli/failures"
	"felix/internal/record/finding"
	"felix/latencydemo/internal/trial/target/sut"
)

// admitLoad refuses a load for which this machine or a server in use has no room, and begins to guard any other.
func (t *trial) admitLoad(ctx context.Context) (err error) {
	volume, err := t.AdmitVolume()
	if err != nil {
		return err
	}
	if t.UsersServer && !t.Rehearsal { // the volume of any other was known before its start
		for _, text := range volume {
			failures.WriteNotice(t.Stderr, text)
		}
	}
	if t.guard, err = sut.NewGuard(ctx, t.Plan, t.target, t.access); t.guard == nil {
		return err
	}
	t.access.Guard, t.access.ReportDeliveries = t.guard, t.guard.NeedsDeliveries()
	t.notices, err = t.guard.Admit()
	return err
}

// tellNotices says what the load may do to others, while the user can still interrupt it.
func (t *trial) tellNotices() {
	for _, notice := range t.notices {
		failures.WriteNotice(t.Stderr, notice.Text)
	}
}

// stopForRoom notes that the guard has ended the load with err.
func (t *trial) stopForRoom(err error) {
	f := finding.CodeNoRoom.Reason("%v", err)
	if hinted, ok := errors.AsType[*cli.UsageError](err); ok {
		f.Hint = hinted.Hint
	}
	t.NoHeadroom = true
	t.Findings = slices.Insert(t.Findings, 0, f)
}

// closeGuard adds what the servers have counted. Harm comes before all other findings, and so stands in the first line.
func (t *trial) closeGuard() {
	if t.guard == nil {
		return
	}
	const patience = 3 * time.Second // the server may be frozen
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	t.Findings = slices.Concat(t.guard.Close(ctx), t.Findings)
}

// aboutOthers returns the warnings that concern the other users of the server. broker holds those of its side.
func (t *trial) aboutOthers(broker finding.Findings) finding.Findings {
	codes := []finding.Code{finding.CodeRetention, finding.CodeNotRuledOut, finding.CodeSpared, finding.CodeCleanUp}
	all := slices.Concat(t.Findings, broker).Distinct()
	return slices.DeleteFunc(all, func(f finding.Finding) bool { return !slices.Contains(codes, f.Code) })
}

// tellRemains names what stays on the server of a trial that leaves no record.
func (t *trial) tellRemains(broker finding.Findings) {
	for _, f := range t.aboutOthers(broker) {
		if f.Code == finding.CodeSpared {
			failures.WriteNotice(t.Stderr, f.Text)
		}
	}
}
