package felix

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"felix/broker/service"
	"felix/internal/cli"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
	"felix/internal/machine/serverset"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target/sut"
)

// tokenReserve is by how much the clients' tokens outlast the longest trial, which may wait for its turns.
const tokenReserve = 24 * time.Hour

// Target is the Felix broker with its client.
type Target struct{ *runplan.Plan }

// New returns an error if the streams of a broker that is already running have invalid names.
func New(p *runplan.Plan) (sut.Target, error) {
	if p.External == nil {
		return Target{p}, nil
	}
	for _, s := range p.Scopes() {
		if _, err := wire.ParseScope(s.String()); err != nil {
			return nil, cli.Usagef("give --tenant, --namespace and --stream as they are registered on the broker",
				"scope %s: %w", s, err)
		}
	}
	return Target{p}, nil
}

func (t Target) SystemTraits() runplan.Traits {
	traits := runplan.Traits{QUIC: true, Checkpoints: true, Stages: true, Wakeups: true}
	if t.External == nil {
		traits.OwnServer, traits.LogCapacity = true, t.Broker.LogCapacity
	}
	return traits
}

// Describe leaves the settings of a broker that is already running unknown, until Start has read its admin page.
func (t Target) Describe() {
	defer t.describeMemory()
	t.Description.Windows = t.FelixWindows()
	t.Description.Config = runrecord.Config{
		Client:    SettingRecords(t.Settings.Sections["client"]),
		Transport: TransportSettingRecords(t.Plan, " (broker)"),
	}
	if t.External != nil {
		t.setDrops(dropSettings{})
		return
	}
	b := &t.Broker
	t.setDrops(dropSettings{queuePolicy: &b.SubscriberQueuePolicy, writerPolicy: &b.SubscriberLanePolicy, unackedWait: &b.PubIngressWait})
	t.Description.Config.Broker = SettingRecords(t.Settings.Sections["broker"])
	t.Description.Config.Changed = changedSettings(t.Settings.Sections["broker"], t.Settings.Sections["transport"])
	t.Description.Buffers = new(t.FelixBuffers(0))
	if t.Lossless == runrecord.LosslessAlmost {
		t.Warnings = slices.Insert(t.Warnings, 0, finding.CodeMayDrop.Warning("%s", service.NotLossless))
	}
}

// setDrops derives from the broker's settings whether the trial is lossless, and what Felix guarantees.
func (t Target) setDrops(broker dropSettings) {
	t.Lossless = losslessOf(broker, t.Client.ClientSubQueuePolicy)
	t.Description.Promise = t.felixPromise()
	mayDrop := func(policy *string) bool { return policy == nil || *policy != "block" }
	t.Description.MaxBacklog = t.FelixMaxBacklog(
		!optional.OrZero(broker.unackedWait), mayDrop(broker.queuePolicy), mayDrop(broker.writerPolicy))
	safe := &t.Description.MaxBacklog
	safe.Assumed = broker == dropSettings{}
	safe.Notices = safe.Assumed && !workload.Has(&t.Case, workload.PlannedOutage) // a subscriber also misses what an outage has cost
	safe.UntilDrop = safe.Notices && t.gapsAreDrops()
}

// gapsAreDrops reports whether the load has an automatic lead, and only a drop by the broker can keep a message from a subscriber.
func (t Target) gapsAreDrops() bool {
	c := &t.Case
	plain := !workload.Has(c, workload.PublishingSubscribers) && !c.Interleaved()
	return plain && c.Load == workload.LoadSaturate && c.Lead == 0 && t.Lossless == runrecord.LosslessAlmost
}

// felixPromise returns the guarantees that Felix gives with the settings of the plan.
func (t Target) felixPromise() *runrecord.Promise {
	promise := &runrecord.Promise{
		Ack:        runrecord.AckReceived,
		SlowReader: runrecord.SlowBlocks,
		Batch:      runrecord.BatchOne,
		TLS:        true,
	}
	if t.Case.Acks == workload.AcksNone {
		promise.Ack = runrecord.AckNone
	}
	if t.Lossless == runrecord.LosslessNo {
		promise.SlowReader = runrecord.SlowDrops
	}
	return promise
}

// Serve runs the broker in a process of its own.
func (t Target) Serve(
	ctx context.Context, doc *role.Doc, clock *clock.Clock, _ func(error),
) (role.BrokerSide, *role.ReadyLine, error) {
	const ownProcess = true
	broker, err := openBroker(ctx, t.Plan, *doc.Broker, doc.Tag, clock, ownProcess)
	if err != nil {
		return nil, nil, err
	}
	if workload.ServerChoosesThreads(&t.Case) {
		broker.svc.AdaptThreads() // until the process ends
	}
	return broker, &role.ReadyLine{Addr: broker.addr, ServerPID: os.Getpid()}, nil
}

// Start provides the Felix broker of a trial, in one of three ways:
//   - If the user named a broker that is already running, it starts nothing.
//   - In the topology "inprocess", it starts the broker in this process.
//   - Otherwise it starts the broker in a child process.
//
// It returns the broker, and the address and credentials with which clients reach it.
func (t Target) Start(ctx context.Context, runner sut.Runner) (role.BrokerSide, *role.Access, error) {
	if t.External != nil {
		return t.findExternalBroker(ctx, runner)
	}
	doc, clientAccess, err := t.newBrokerCredentials()
	if err != nil {
		return nil, nil, err
	}
	if t.Case.Topology == workload.TopologyInprocess {
		const ownProcess = false
		local, err := openBroker(ctx, t.Plan, *doc, runner.Tag, runner.Clock, ownProcess)
		if err != nil {
			return nil, nil, err
		}
		clientAccess.Addr = local.addr
		return local, clientAccess, nil
	}
	brokerProcess, ready, err := runner.StartChild(ctx, runplan.ProcessBroker, role.Doc{Broker: doc})
	if err != nil {
		return nil, nil, fmt.Errorf("broker: %w", err)
	}
	clientAccess.Addr = t.DialAddr(ready.Addr)
	if workload.Has(&t.Case, workload.PlannedOutage) && t.Cluster == nil {
		faulty := &faultyBroker{runner: runner, doc: *doc, child: brokerProcess}
		faulty.doc.Addr = ready.Addr
		faulty.process.Use(serverset.Of(ready.ServerPID))
		brokerProcess = faulty
	}
	return brokerProcess, clientAccess, nil
}

// newBrokerCredentials creates a certificate and tokens for this trial alone. It returns the broker's
// part and the clients' part, in which the broker's address is still missing.
func (t Target) newBrokerCredentials() (*role.BrokerDoc, *role.Access, error) {
	certPEM, keyPEM, err := transport.DevelopmentCertificate(time.Now())
	if err != nil {
		return nil, nil, fmt.Errorf("make the broker's certificate: %w", err)
	}
	creds, err := service.NewDevCredentials(time.Now(), t.Times().Longest()+tokenReserve, t.Scopes()...)
	if err != nil {
		return nil, nil, fmt.Errorf("make the broker's keys: %w", err)
	}
	clientAccess := &role.Access{
		Login:  runplan.Login{CAPEM: certPEM, Token: creds.Tokens[runplan.OwnTenant]},
		Tenant: runplan.OwnTenant,
		Scopes: t.Scopes(),
	}
	if len(t.Case.Tenants) > 0 {
		clientAccess.Tokens = creds.Tokens
	}
	return &role.BrokerDoc{CertPEM: certPEM, KeyPEM: keyPEM, JWKS: creds.JWKS}, clientAccess, nil
}

// findExternalBroker prepares the trial to use a broker that is already running. The broker's settings
// are known only if the user gave the address of its admin page.
func (t Target) findExternalBroker(ctx context.Context, runner sut.Runner) (role.BrokerSide, *role.Access, error) {
	given := t.External
	clientAccess := &role.Access{Addr: given.Addr, Login: t.Login, Tenant: given.Tenant, Scopes: t.Scopes()}
	external := &externalBroker{admin: given.Admin, trust: t.Login.AdminTLS(), scopes: clientAccess.Scopes}
	external.process.MayRestart = t.Case.Fault.Run != ""
	if t.Cluster != nil { // the clients run in other processes, so there is no call of AfterConnect
		external.process.Find("udp", given.Addr)
	}
	page, err := external.fetch(ctx)
	if err != nil {
		return nil, nil, external.adminError(err)
	}
	if page != nil {
		t.adoptExternalSettings(page, runner)
	}
	return external, clientAccess, nil
}

// adoptExternalSettings records the settings on a broker's admin page, and derives from them whether
// the broker may drop messages. It warns if the user might not expect such drops.
func (t Target) adoptExternalSettings(page *service.Document, runner sut.Runner) {
	if page.Config != nil {
		t.Description.Config.Broker = SettingRecords(page.Config["broker"])
		t.describeMemory()
	}
	drops := dropSettingsOnPage(page.Config["broker"])
	t.setDrops(drops)

	dropsUnacked := drops.unackedWait != nil && !*drops.unackedWait
	if t.Lossless == runrecord.LosslessAlmost && dropsUnacked {
		runner.Warn(finding.CodeMayDrop, "%s", service.NotLossless)
	}
	if t.Case.Policy == workload.PolicyLossless && !t.PromisesLossless() {
		runner.Warn(finding.CodeMayDrop, "the broker drops messages when a queue is full, "+
			"so counted drops do not make this run invalid. "+
			"To prevent drops, start it with brokerd --set subscriber_queue_policy=block "+
			"--set subscriber_lane_queue_policy=block --set pub_ingress_wait=true")
	}
}
