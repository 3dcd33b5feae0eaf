// Package trial runs one benchmark case (one combination of parameters) once, and judges whether the result can be trusted. It
// is the only package that knows both the system under test and the benchmark, and the only package that produces measured
// records. Callers fill in a Spec, resolve it to a Plan, and pass the Plan to Run.
//
// A trial has a broker, subscribers and publishers. The topology says which of them run in separate processes. The process that
// drives the trial is called the runner. A trial has four phases: a warm-up; a barrier, at which publishing stops until
// everything has arrived; the measure phase; and a drain, which waits for the last deliveries. Every wait has a timeout, so a
// lost message never hangs a trial.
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

// Spec holds the caller's choices for a trial. Resolve validates a Spec and turns it into a Plan.
type Spec struct {
	Case      workload.Case
	Sizes     Sizes
	External  *External        // an already running broker; set only for the external topology
	Serve     Serve            // how to start the server of a system other than Felix
	Simulated *SimulatedBroker // a fake that replaces the broker; nil = none
	Cluster   *Cluster         // the machines of the cluster topology; optional for Resolve
	YAML      []byte           // content of the settings file
	YAMLName  string           // name of the settings file
	Environ   []string         // FELIX_* settings
	Args      []string         // the command line, for the record
	Stderr    io.Writer        // receives the warnings of the child processes; nil = discard
	Progress  func(Progress)   // called periodically while the trial runs; optional

	// Pprof and Diagnose slow the trial, so the record lists them as perturbations.
	Pprof    Profiles // profiles to take in every process; the files are returned in Outcome.Extras
	Diagnose bool     // record what limited each QUIC sender
}

// Sizes holds the length and the timeouts of a trial. Trials of the same case may have different sizes.
type Sizes struct {
	Total           int64         // messages to measure, over all publishers; 0 = no limit, or auto if Duration is 0 too
	Duration        time.Duration // length of the measurement; 0 = no limit
	Warmup          int64         // messages over all publishers; < 0 = auto
	SendWindow      int64         // the broker's receive window in bytes; 0 = as configured, or 64 MiB if that is unknown
	MaxDeliveries   int64         // ends a measurement that has no other limit; 0 = 3,000,000
	AllowUndersized bool          // only warn if a throughput trial is too small
	IdleTimeout     time.Duration // longest wait without a delivery; 0 = 5 s
	Seed            uint64        // seeds the payloads and the random arrival times
	ConnStats       time.Duration // sampling interval of connection statistics; 0 = 250 ms, < 0 = only at the end
	TraceEvery      int64         // trace one in every TraceEvery messages; 0 = auto, < 0 = none
	Canary          Canary        // a deliberate slowdown; zero value = none
	Turn            Turn          // the time slice for publishing, if trials run concurrently; zero value = always
}

// Take copies the user's sizes into z, leaving Canary and Turn unchanged. It translates the optional fields of given, in which
// nil means the default and 0 means none, to the conventions of Sizes.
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

// External holds the address and the credentials of a broker that is already running.
type External struct {
	Addr       string
	Tenant     string
	Namespace  string
	Stream     string // name of the first stream; further streams get the suffixes "-1", "-2" and so on
	Token      string
	CAPEM      []byte
	PinSHA256  string
	ServerName string
	Admin      *url.URL // the broker's admin page; nil if unknown, in which case there are no broker counters
}

// Plan is a validated Spec with every setting resolved.
type Plan struct {
	Spec
	Settings    *settings.Resolved
	Broker      settings.Broker
	Client      settings.Client
	Transport   settings.Transport // the clients' transport; see BrokerTransport for the listening end
	Lossless    runrecord.Lossless // whether messages may be dropped
	Warnings    []string
	otherSystem *otherSystem // nil for Felix and for probes (measurements of the bare transport)
}

// Resolve validates s and resolves every setting. Its errors are of type *cli.UsageError.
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
	measuresFelix := c.Probe == workload.ProbeNone && c.System == workload.SystemFelix
	if s.Sizes.TraceEvery > 0 && !measuresFelix {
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
	ownFelixBroker := p.External == nil && p.otherSystem == nil
	if p.Lossless == runrecord.LosslessAlmost && ownFelixBroker {
		p.Warnings = append(p.Warnings, service.NotLossless)
	}
	for _, text := range []string{p.Sizes.Canary.warning(), p.inflightWarning(), p.windowWarning()} {
		if text != "" {
			p.Warnings = append(p.Warnings, text)
		}
	}
	return p, nil
}

// inflightWarning returns a warning if the client's byte budget is too small for the batches that --inflight asks for. Otherwise
// it returns "".
func (p *Plan) inflightWarning() string {
	c := p.Case
	if c.Inflight == 1 || c.Probe != workload.ProbeNone { // the default, or the Felix client is not used
		return ""
	}
	const lengthBytes = 4 // the length prefix of each message
	batchBytes := int64(c.Batch * (c.LargestMessage() + lengthBytes))
	fit, wanted := p.Client.PublishInflightBytes/batchBytes, int64(c.Inflight)*int64(c.Publishers)
	if fit >= wanted {
		return ""
	}
	return fmt.Sprintf("only %d of %d batches in flight fit into publish_inflight_bytes (%s): "+
		"raise it with --client-set",
		fit, wanted, settings.FormatSize(p.Client.PublishInflightBytes))
}

// checkExternal returns an error if the flags for an external broker are invalid or contradict the topology.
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
			return cli.Usagef("give --tenant, --namespace and --stream as they are registered on the broker",
				"scope %s: %w", s, err)
		}
	}
	return nil
}

// The stream name that a trial uses when it starts its own broker.
const (
	ownTenant    = "t1"
	ownNamespace = "default"
	ownStream    = "latency"
)

// scopes returns the full name of each stream, for example t1/default/latency, t1/default/latency-1 and so on.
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
