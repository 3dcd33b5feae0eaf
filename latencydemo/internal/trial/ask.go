package trial

import (
	"context"
	"net"
	"time"

	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/asking"
	"felix/latencydemo/internal/trial/target/sut"
)

// askingServer lets the server tell what it uses and what holds it up.
var askingServer = &companion{at: map[moment]step{
	afterSetUp:  (*trial).startAsking,
	afterWarmup: (*trial).askBeforeMeasuring,
	afterDrain:  (*trial).askAfterMeasuring,
	afterPhases: (*trial).stopAsking,
}}

// findSources must be called while t.access has the server's own address, and not that of a link.
func (t *trial) findSources() {
	teller, tells := t.target.(sut.Teller)
	if !tells || t.SimulatedMachine != nil {
		return
	}
	own, pages := teller.Sources(t.access)
	for i, source := range append(own, pages...) {
		addr := t.access.Addr
		if admin := source.Admin(); admin != nil {
			port := admin.Port()
			if port == "" {
				port = admin.Scheme
			}
			addr = net.JoinHostPort(admin.Hostname(), port)
		}
		t.sources = append(t.sources, asking.Node{Source: source, Unverified: i >= len(own), Addr: addr})
	}
	t.Heard.Nodes = len(t.access.KnownNodes())
	if facts := optional.OrZero(t.access.Prepared).Facts; len(facts.Nodes) > 0 {
		t.Heard.Nodes = len(facts.Nodes) // the user may have named them by other addresses
	} else if facts.Clustered && max(len(own), len(pages)) < 2 {
		t.Heard.Nodes = 0
	}
}

// startAsking follows the clients, so that a question never takes the last connection that the server allows.
func (t *trial) startAsking(context.Context) {
	if len(t.sources) > 0 {
		t.asker = asking.Start(t.sources, t.proc.Clock.Now)
	}
}

func (t *trial) askBeforeMeasuring(ctx context.Context) {
	if t.asker != nil {
		t.asker.Begin(ctx, t.Times().Measure.Usual)
	}
}

func (t *trial) askAfterMeasuring(ctx context.Context) {
	if t.asker != nil {
		t.asker.End(context.WithoutCancel(ctx), time.Duration(t.DrainEnd-t.MeasureStart))
	}
}

func (t *trial) stopAsking(context.Context) {
	if t.asker != nil {
		t.Heard.Accounts, t.asker = t.asker.Stop(), nil
	}
}
