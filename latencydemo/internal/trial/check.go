package trial

import (
	"cmp"
	"context"
	"slices"

	"felix/internal/cli"
	"felix/internal/cli/failures"
	"felix/internal/plan/levels"
	"felix/internal/record/finding"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/target/sut"
)

// Checked is what Check has learnt.
type Checked struct {
	runplan.Description // what the server has told
	target.Checked
	Others finding.Findings // what a run may do to the server's other users, what stays there, and pages that fail

	uselessPage error // why a page of --broker-admin gives nothing
}

// Check does what a trial on the user's server does before its load: it starts the server if it has to,
// asks it about itself, and sends a message through. If the case needs more than that shows, tiny trials follow,
// with its clients and with its messages.
func Check(ctx context.Context, p *runplan.Plan) (Checked, error) {
	if err := p.CheckConnLimits(); err != nil {
		return Checked{}, err
	}
	p = new(*p)
	p.OnlyCheck = true
	checked, err := check(ctx, p, allClients, largestBatch)
	return checked, cmp.Or(err, checked.uselessPage)
}

// CheckRights is Check for a command whose trials follow at once. It leaves the server's limits to them, whose result they are.
func CheckRights(ctx context.Context, p *runplan.Plan) (Checked, error) {
	return check(ctx, p, fewClients)
}

func check(ctx context.Context, p *runplan.Plan, rehearsals ...rehearsal) (Checked, error) {
	if !p.UsersServer {
		return Checked{}, cli.Usagef("name the server with --broker, --serve or --target", "--check needs a server")
	}
	checked, err := checkStart(ctx, p)
	for _, caseOf := range rehearsals {
		if c, needed := caseOf(p); needed && err == nil && p.Remove == "" {
			err = rehearse(ctx, p, c)
		}
	}
	return checked, err
}

func checkStart(ctx context.Context, p *runplan.Plan) (Checked, error) {
	direct, log := *p, newJournal()
	direct.Cluster, direct.Case.Link, direct.Checking = nil, levels.Link{}, true
	s := &system{sides: newSides(&direct, log)}
	if err := s.choose(); err != nil {
		return Checked{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, direct.StartLimit())
	defer cancel()
	err := sut.OutOfTime(ctx, &direct, s.start(ctx))
	var uselessPage error
	if err == nil {
		_, uselessPage = s.tryPages(ctx)
	}
	log.Add(s.notices...)
	ofBroker := optional.OrZero(s.stop(role.CloseTimeout)).Warn
	if err = cmp.Or(failures.Harmed(log.Findings), failures.LeftRunning(ofBroker), err); err != nil {
		s.tellRemains(ofBroker)
	}
	ofPages := slices.DeleteFunc(s.notices, func(f finding.Finding) bool { return f.Code != finding.CodeUnobserved })
	checked := Checked{s.learnt.Description, s.checked, append(s.aboutOthers(ofBroker), ofPages...), uselessPage}
	return checked, target.Explain(s.sides.plan, direct.RunnerName(), err)
}
