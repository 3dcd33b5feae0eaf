// Package trial runs one case once and says whether the result can be trusted. It is the only package that knows both
// the system under test and the bench, and the only one that makes measured records.
//
// A trial has a broker, subscribers and publishers. The topology says which of them run in processes of their own.
// The runner is the process that drives the trial. A trial has four phases: a warm-up; a barrier, at which publishing
// stops until everything has arrived; the measure phase; and a drain, which waits for the last deliveries. Every wait
// has a limit, so that a lost message never hangs a run.
//
// The mark is the moment at which the warm-up ends and measuring begins. Counts since the mark leave out the warm-up.
//
// Checkpoints are the places on the path where messages wait in a bounded queue or budget. They are numbered: 1 and 2
// are the publishing client's admission and queue, 3 and 4 the broker's admission and publish queue, 5 and 6 the
// broker's subscriber queue and writer queue, and 7 is the subscribing client's queue.
package trial

import (
	"cmp"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"time"

	"felix/broker/service"
	"felix/internal/cli"
	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/settings"
	"felix/internal/transport"
	"felix/internal/wire"
	"felix/internal/workload"
)

// Spec is everything that the caller decides about a trial. Resolve makes a Plan of it.
type Spec struct {
	Case      workload.Case
	Sizes     Sizes
	External  *External        // only with topology external
	Serve     Serve            // how the server of another system starts
	Simulated *SimulatedBroker // runs in place of the broker; nil = none
	Cluster   *Cluster         // the machines of topology cluster; Resolve does not need it
	YAML      []byte           // content of the settings file
	YAMLName  string
	Environ   []string  // FELIX_* settings
	Args      []string  // what the user typed, for the record
	Stderr    io.Writer // receives the warnings of the roles; nil = discard
	Progress  func(Progress)
	// The next two cost time. So the record marks the run as perturbed.
	Pprof    Profiles // every process of the trial takes them; Outcome.Extras has the files
	Diagnose bool     // record what held each sender back
}

// Sizes says how much of a case is run, and how long a trial waits. Trials of the same case may have different sizes.
type Sizes struct {
	Total           int64         // messages to measure, over all publishers; 0 = no limit, or auto if Duration is 0 too
	Duration        time.Duration // of the measurement; 0 = no limit
	Warmup          int64         // messages over all publishers; < 0 = auto
	SendWindow      int64         // the broker's receive window in bytes; 0 = as configured, or 64 MiB if that is unknown
	MaxDeliveries   int64         // ends a measurement without other limits; 0 = 3,000,000
	AllowUndersized bool          // only warn if a throughput run is too small
	IdleTimeout     time.Duration // longest wait without a delivery; 0 = 5 s
	Seed            uint64        // of payloads and random arrival times
	ConnStats       time.Duration // sampling interval of connection statistics; 0 = 250 ms, < 0 = only at the end
	TraceEvery      int64         // trace one of so many messages; 0 = by the case, < 0 = none
	Canary          Canary        // slows the system on purpose; zero = not at all
	Turn            Turn          // when to publish, if other trials run at the same time; zero = always
}

// Take sets all but Canary and Turn from sizes as a user gives them. There, nil means the default and 0 means none.
func (z *Sizes) Take(given workload.Sizes) {
	z.Total, z.Duration, z.SendWindow = given.Total, given.Duration, given.SendWindow
	z.MaxDeliveries, z.AllowUndersized, z.IdleTimeout = given.MaxDeliveries, given.AllowUndersized, given.IdleTimeout
	z.Warmup = optional.Or(given.Warmup, -1)
	z.Seed = optional.Or(given.Seed, workload.DefaultSeed)
	if given.ConnStats != nil {
		z.ConnStats = cmp.Or(*given.ConnStats, -1)
	}
	if given.TraceEvery != nil {
		z.TraceEvery = cmp.Or(*given.TraceEvery, -1)
	}
}

// External names a broker that is already running.
type External struct {
	Addr       string
	Tenant     string
	Namespace  string
	Stream     string // with several streams, "-1", "-2" … are appended from the second on
	Token      string
	CAPEM      []byte
	PinSHA256  string
	ServerName string
	Admin      *url.URL // nil: the broker's counters are unknown
}

// Plan is a Spec with every setting decided.
type Plan struct {
	Spec
	Settings    *settings.Resolved
	Broker      settings.Broker
	Client      settings.Client
	Transport   settings.Transport // of the clients
	Lossless    runrecord.Lossless // whether messages may be dropped
	Warnings    []string
	otherSystem *otherSystem // nil for Felix and for probes
}

// Resolve checks the spec and decides every setting. Its errors are of type *cli.UsageError.
func (s Spec) Resolve() (*Plan, error) {
	c, err := s.Case.Resolve()
	if err != nil {
		return nil, cli.Usagef("latencydemo --help-all lists the flags and their values", "%w", err)
	}
	s.Case = c
	if err := s.Sizes.Canary.check(&c); err != nil {
		return nil, err
	}
	if err := s.Sizes.Turn.check(&c); err != nil {
		return nil, err
	}
	if c.Burst > 0 && (s.Sizes.Total > 0 || s.Sizes.Duration > 0) {
		return nil, cli.Usagef("leave --total and --duration out", "--burst %d cannot be used with --total or --duration",
			c.Burst)
	}
	if err := checkPlacement(&c); err != nil {
		return nil, err
	}
	if s.Sizes.TraceEvery > 0 && (c.Probe != workload.ProbeNone || c.System != workload.SystemFelix) {
		return nil, cli.Usagef("leave --trace-every out", "--trace-every %d: only Felix reports its stages", s.Sizes.TraceEvery)
	}
	s.Sizes.IdleTimeout = cmp.Or(s.Sizes.IdleTimeout, workload.DefaultIdleTimeout)
	s.Sizes.MaxDeliveries = cmp.Or(s.Sizes.MaxDeliveries, workload.DefaultMaxDeliveries)
	s.Sizes.ConnStats = cmp.Or(s.Sizes.ConnStats, workload.DefaultConnStats)
	if s.Stderr == nil {
		s.Stderr = io.Discard
	}
	p := &Plan{Spec: s}
	if err := p.chooseSystem(); err != nil {
		return nil, err
	}
	if err := p.checkExternal(); err != nil {
		return nil, err
	}
	if err := p.checkLink(); err != nil {
		return nil, err
	}
	if p.Diagnose && !p.overQUIC() {
		return nil, cli.Usagef("leave it out", "--diagnose: this run does not use QUIC")
	}
	if err := p.loadSettings(); err != nil {
		return nil, err
	}
	p.Lossless = p.expectLossless()
	if p.Lossless == runrecord.LosslessAlmost && p.External == nil && p.otherSystem == nil {
		p.Warnings = append(p.Warnings, service.NotLossless)
	}
	for _, text := range []string{p.Sizes.Canary.warning(), p.inflightWarning(), p.windowWarning()} {
		if text != "" {
			p.Warnings = append(p.Warnings, text)
		}
	}
	return p, nil
}

// inflightWarning returns a warning if the client admits fewer bytes than --inflight asks for, otherwise "".
func (p *Plan) inflightWarning() string {
	c := p.Case
	if c.Inflight == 1 || c.Probe != workload.ProbeNone { // the default, or no client of ours
		return ""
	}
	batchBytes := int64(c.Batch * (c.LargestMessage() + 4)) // a message is sent with its length, in 4 bytes
	fit, wanted := p.Client.PublishInflightBytes/batchBytes, int64(c.Inflight)*int64(c.Publishers)
	if fit >= wanted {
		return ""
	}
	return fmt.Sprintf("only %d of %d batches in flight fit into publish_inflight_bytes (%s): "+
		"raise it with --client-set",
		fit, wanted, settings.FormatSize(p.Client.PublishInflightBytes))
}

// checkExternal returns an error if the case and the flags disagree about a broker that runs already.
func (p *Plan) checkExternal() error {
	if p.Case.Topology != workload.TopologyExternal {
		if p.External != nil {
			return cli.Usagef("add --topology external, or leave --broker out", "--broker needs --topology external")
		}
		return nil
	}
	if p.External == nil || p.External.Addr == "" {
		return cli.Usagef("start a broker with: go run ./broker/brokerd --dev DIR",
			"--topology external needs --broker HOST:PORT")
	}
	if len(p.Case.BrokerSet) > 0 {
		return cli.Usagef("start the broker with brokerd --set KEY=VALUE instead",
			"--broker-set cannot change a broker that is already running")
	}
	x := p.External
	trust := transport.ClientTLSOptions{ServerName: x.ServerName, CAPEM: x.CAPEM, PinSHA256: x.PinSHA256}
	if _, err := transport.ClientTLS(trust); err != nil {
		return cli.Usagef("give --tls-ca a PEM file with a certificate, or --tls-pin the 64 hex digits of its SHA-256",
			"certificate to trust: %w", err)
	}
	if p.otherSystem != nil {
		return nil // only Felix has tenants and namespaces
	}
	for _, s := range p.scopes() {
		if _, err := wire.ParseScope(s.String()); err != nil {
			return cli.Usagef("give --tenant, --namespace and --stream as they are registered on the broker", "scope %s: %w", s, err)
		}
	}
	return nil
}

// Where the messages of a trial with its own broker go.
const (
	ownTenant    = "t1"
	ownNamespace = "default"
	ownStream    = "latency"
)

// scopes returns the full name of each stream: its tenant, its namespace, and latency, latency-1, latency-2 and so on.
func (p *Plan) scopes() []wire.Scope {
	tenant, ns, stream := ownTenant, ownNamespace, ownStream
	if x := p.External; x != nil {
		tenant, ns, stream = x.Tenant, x.Namespace, x.Stream
	}
	scopes := make([]wire.Scope, p.Case.AllStreams())
	for i := range scopes {
		scopes[i] = wire.Scope{Tenant: tenant, Namespace: ns, Stream: stream}
		if len(p.Case.Tenants) > 0 {
			scopes[i].Tenant = p.Case.Tenants[p.Case.TenantOfStream(i)].Name
		}
		if n := i % p.Case.Streams; n > 0 {
			scopes[i].Stream += "-" + strconv.Itoa(n)
		}
	}
	return scopes
}
