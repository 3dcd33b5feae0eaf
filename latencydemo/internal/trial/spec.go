package trial

import (
	"fmt"
	"io"
	"net/url"
	"strconv"

	"felix/broker/service"
	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/settings"
	"felix/internal/transport"
	"felix/internal/wire"
	"felix/internal/workload"
)

// Spec holds the caller's choices for a trial, which is one run of one benchmark case. Resolve
// validates a Spec and turns it into a Plan, which can be passed to Run.
type Spec struct {
	Case  workload.Case // what to measure: one combination of parameters
	Sizes Sizes         // for how long

	// Alternatives to a Felix broker that the trial starts on this machine. All are optional.
	External  *External        // an already running broker; set only for the external topology
	Serve     Serve            // how to start the server of a system other than Felix
	Simulated *SimulatedBroker // a fake that replaces the broker
	Cluster   *Cluster         // the machines of the cluster topology; Resolve does not need it

	// The user's settings.
	YAML     []byte   // content of the settings file
	YAMLName string   // name of the settings file
	Environ  []string // FELIX_* settings

	Args     []string       // the command line, for the record
	Stderr   io.Writer      // receives the warnings of the child processes; nil = discard
	Progress func(Progress) // called periodically while the trial runs; optional

	// Pprof and Diagnose slow the trial, so the record lists them as perturbations.
	Pprof    Profiles // profiles to take in every process; the files are returned in Outcome.Extras
	Diagnose bool     // record what limited each QUIC sender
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

	StreamNamed bool // whether the user chose Stream; only then may a trial write to an existing JetStream stream
}

// Plan is a validated Spec with every setting resolved.
type Plan struct {
	Spec
	Settings    *settings.Resolved // the value and the origin of each setting in the next three fields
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
	if err := s.checkAgainstCase(); err != nil {
		return nil, err
	}
	s.Sizes.setDefaults()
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
	p.addPlanWarnings()
	return p, nil
}

// checkAgainstCase returns an error if the resolved case contradicts the sizes, or names processors
// that this process may not use.
func (s *Spec) checkAgainstCase() error {
	c := &s.Case
	if err := s.Sizes.Canary.check(c); err != nil {
		return err
	}
	if err := s.Sizes.Turn.check(c); err != nil {
		return err
	}
	hasLength := s.Sizes.Total > 0 || s.Sizes.Duration > 0
	if c.Burst > 0 && hasLength {
		return cli.Usagef("leave --total and --duration out",
			"--burst %d cannot be used with --total or --duration", c.Burst)
	}
	if err := checkPlacement(c); err != nil {
		return err
	}
	measuresFelix := c.Probe == workload.ProbeNone && c.System == workload.SystemFelix
	if s.Sizes.TraceEvery > 0 && !measuresFelix {
		return cli.Usagef("leave --trace-every out",
			"--trace-every %d: only Felix reports its stages", s.Sizes.TraceEvery)
	}
	return nil
}

// addPlanWarnings adds the warnings that are known before the trial runs.
func (p *Plan) addPlanWarnings() {
	ownFelixBroker := p.External == nil && p.otherSystem == nil
	if p.Lossless == runrecord.LosslessAlmost && ownFelixBroker {
		p.Warnings = append(p.Warnings, service.NotLossless)
	}
	for _, text := range []string{p.Sizes.Canary.warning(), p.inflightWarning(), p.windowWarning()} {
		if text != "" {
			p.Warnings = append(p.Warnings, text)
		}
	}
}

// inflightWarning returns a warning if the client's byte budget is too small for the batches that
// --inflight asks for. Otherwise it returns "".
func (p *Plan) inflightWarning() string {
	c := p.Case
	if c.Inflight == 1 || c.Probe != workload.ProbeNone { // the default, or the Felix client is not used
		return ""
	}
	const lengthPrefixBytes = 4
	messageBytes := c.LargestMessage() + lengthPrefixBytes
	batchBytes := int64(c.Batch * messageBytes)
	budget := p.Client.PublishInflightBytes

	batchesThatFit := budget / batchBytes
	batchesWanted := int64(c.Inflight) * int64(c.Publishers)
	if batchesThatFit >= batchesWanted {
		return ""
	}
	return fmt.Sprintf("only %d of %d batches in flight fit into publish_inflight_bytes (%s): "+
		"raise it with --client-set",
		batchesThatFit, batchesWanted, settings.FormatSize(budget))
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
	trust := transport.ClientTLSOptions{
		ServerName: p.External.ServerName,
		CAPEM:      p.External.CAPEM,
		PinSHA256:  p.External.PinSHA256,
	}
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
	first := wire.Scope{Tenant: ownTenant, Namespace: ownNamespace, Stream: ownStream}
	if x := p.External; x != nil {
		first = wire.Scope{Tenant: x.Tenant, Namespace: x.Namespace, Stream: x.Stream}
	}
	scopes := make([]wire.Scope, p.Case.AllStreams())
	for i := range scopes {
		scope := first
		if len(p.Case.Tenants) > 0 {
			scope.Tenant = p.Case.Tenants[p.Case.TenantOfStream(i)].Name
		}
		if indexInTenant := i % p.Case.Streams; indexInTenant > 0 {
			scope.Stream += "-" + strconv.Itoa(indexInTenant)
		}
		scopes[i] = scope
	}
	return scopes
}
