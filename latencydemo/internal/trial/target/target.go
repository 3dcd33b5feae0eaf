package target

import (
	"context"
	"io"

	"felix/internal/cli"

	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target/felix"
	"felix/latencydemo/internal/trial/target/other"
	"felix/latencydemo/internal/trial/target/path"
	"felix/latencydemo/internal/trial/target/probes"
	"felix/latencydemo/internal/trial/target/sut"
)

// For chooses the system under test of p, and sets p.Traits. No other code asks which system it is. The target keeps p.
func For(p *runplan.Plan) (t sut.Target, err error) {
	switch {
	case p.Simulated != nil:
		t = newSimulatedTarget(p)
	case p.Case.Probe != workload.ProbeNone:
		t = probes.New(p)
	case p.Path != nil:
		t, err = path.New(p)
	case p.Case.System != workload.SystemFelix:
		t, err = other.New(p)
	default:
		t, err = felix.New(p)
	}
	if err != nil {
		return nil, err
	}
	p.Traits = t.SystemTraits()
	return t, nil
}

// Resolve validates s and resolves every setting. Its errors are of type *cli.UsageError.
func Resolve(s runplan.Spec) (*runplan.Plan, error) {
	p, err := runplan.New(s)
	if err != nil {
		return nil, err
	}
	t, err := For(p)
	if err != nil {
		return nil, err
	}
	if err := checkCrowd(p); err != nil {
		return nil, err
	}
	if err := p.Complete(); err != nil {
		return nil, err
	}
	if p.Held == nil { // whoever holds a server warms it
		p.Sizes.ColdTime = workload.ColdTime(p.Case)
	}
	t.Describe()
	if err := p.AllowForLinger(s.Sizes.IdleTimeout != 0); err != nil {
		return nil, err
	}
	return p, nil
}

// Hold starts the server of p as a trial would, and prints its runplan.Held as one line of JSON. It stops the server when ctx is
// done, and returns an error if the server ends before that.
func Hold(ctx context.Context, p *runplan.Plan, stdout io.Writer) error {
	t, err := For(p)
	if err != nil {
		return err
	}
	holder, holds := t.(sut.Holder)
	if !holds || p.External != nil {
		return cli.Usagef("leave --keep-server out", "only a third-party server that the bench starts can stay up")
	}
	return holder.Hold(ctx, stdout)
}
