package trial

import (
	"context"
	"net"
	"time"

	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/asking"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target/sut"
)

// inquiry lets the server tell what it uses and what holds it up. The zero value asks nothing.
type inquiry struct {
	sources []asking.Node
	nodes   int           // see asking.Heard
	asker   *asking.Asker // nil without sources, and before start
}

// inquire must be called while a has the server's own address, and not that of a link.
func inquire(p *runplan.Plan, server sut.Target, a *role.Access) (q inquiry) {
	teller, tells := server.(sut.Teller)
	if !tells || p.SimulatedMachine != nil {
		return q
	}
	own, pages := teller.Sources(a)
	for i, source := range append(own, pages...) {
		addr := a.Addr
		if admin := source.Admin(); admin != nil {
			port := admin.Port()
			if port == "" {
				port = admin.Scheme
			}
			addr = net.JoinHostPort(admin.Hostname(), port)
		}
		q.sources = append(q.sources, asking.Node{Source: source, Unverified: i >= len(own), Addr: addr})
	}
	switch facts := optional.OrZero(a.Prepared).Facts; {
	case len(facts.Nodes) > 0: // the user may have named them by other addresses
		q.nodes = len(facts.Nodes)
	case !facts.Clustered || max(len(own), len(pages)) >= 2:
		q.nodes = len(a.KnownNodes())
	}
	return q
}

// start follows the clients, so that a question never takes the last connection that the server allows.
func (q *inquiry) start(now func() int64) {
	if len(q.sources) > 0 {
		q.asker = asking.Start(q.sources, now)
	}
}

func (q *inquiry) beforeMeasuring(ctx context.Context, usualLength time.Duration) {
	if q.asker != nil {
		q.asker.Begin(ctx, usualLength)
	}
}

func (q *inquiry) afterMeasuring(ctx context.Context, length time.Duration) {
	if q.asker != nil {
		q.asker.End(context.WithoutCancel(ctx), length)
	}
}

// stop returns what the server has told. outages are those of the measurement.
func (q *inquiry) stop(outages []asking.Span) asking.Heard {
	heard := asking.Heard{Nodes: q.nodes, Outages: outages}
	if q.asker != nil {
		heard.Accounts = q.asker.Stop()
	}
	return heard
}
