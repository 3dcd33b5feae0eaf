// Package runplan says what a trial runs: a Spec holds the caller's choices, and a Plan is the Spec with every setting resolved.
// It starts nothing.
package runplan

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/cli/failures"
	"felix/internal/felix/settings"
	"felix/internal/felix/wire"
	"felix/internal/machine/remains"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/quantity"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure/stamped"
)

// Spec holds the caller's choices for a trial. target.Resolve validates a Spec and turns it into a Plan, which can be
// passed to trial.Run.
type Spec struct {
	Case  workload.Case // what to measure: one combination of parameters
	Sizes Sizes         // for how long

	// Alternatives to a Felix broker that the trial starts on this machine. All are optional.
	External  *External        // an already running broker; set only for the external and the cluster topology
	Serve     Serve            // how to start the server of a system other than Felix
	Held      *Held            // that server, if another process has started it
	Simulated *SimulatedBroker // a fake that replaces the broker
	Cluster   *Cluster         // the machines of the cluster topology; Resolve does not need it

	SimulatedMachine *SimulatedMachine // nil on a real machine

	Login Login // for the server of External or Serve
	// AllowUnchecked lets the load begin on a server in use although harm to the data of others cannot be ruled out.
	AllowUnchecked bool

	Path *Path      // nil if the subscribers read what the publishers write
	End  driver.End // in the plan for one end of a path, which has no Path itself
	// NearKeys is, in the plan for the far end, the Case.Keys of the near one.
	NearKeys int

	Remains remains.Server // that server, if what the trial creates there can outlast it
	Remove  string         // for trial.Check: the ID of a run, whose remains are removed in place of the check

	InSession bool // the trial is one of several, which follow a check of the server
	Checking  bool // the plan is that of the first step of a check
	OnlyCheck bool // no load follows the check
	Rehearsal bool // the trial is a part of a check, which itself tells what the run may do to others

	// The user's settings.
	YAML     []byte   // content of the settings file
	YAMLName string   // name of the settings file
	Environ  []string // FELIX_* settings

	Args     []string       // the command line, for the record
	Stderr   io.Writer      // receives the warnings of the child processes; nil = discard
	Progress func(Progress) // called periodically while the trial runs; optional
	// Overrun is told once what a phase waits for that takes much longer than usual. Any goroutine may call it. Optional.
	Overrun func(failures.Overrun)
	Live    *Live // optional

	// Pprof and Diagnose slow the trial, so the record lists them as perturbations.
	Pprof    Profiles // profiles to take in every process; the files are returned in Outcome.Extras
	Diagnose bool     // record what limited each QUIC sender
}

// Plan is a validated Spec with every setting resolved.
type Plan struct {
	Spec
	Payload     []byte             // the content of Case.PayloadFile; nil if there is none
	Form        *stamped.Form      // of Payload; nil if the stamps are binary
	UsersServer bool               // the server is already running, or the user's own command starts it
	Settings    *settings.Resolved // the value and the origin of each setting in the next three fields
	Broker      settings.Broker
	Client      settings.Client
	Transport   settings.Transport // the clients' transport; see BrokerTransport for the listening end
	Lossless    runrecord.Lossless // whether messages may be dropped
	Warnings    finding.Findings
	// The system under test. Package target fills in both.
	Traits      Traits
	Description Description
}

// Traits are the properties in which systems under test differ. Code outside package target asks for a trait, and never
// which system it is.
type Traits struct {
	QUIC        bool // QUIC carries the messages
	Checkpoints bool // the path has the checkpoints of Felix's client and broker
	Stages      bool // the clients can trace messages
	Wakeups     bool // the subscribers count their wake-ups
	OwnServer   bool // whatever stands between the clients is code of this program, so the trial can profile it
	// UnlimitedQueues says that the server may keep any amount of messages for a slow subscriber.
	UnlimitedQueues bool
	// DropsAsTotal says that the server tells at most the total of its drops, and not which subscriber they hit.
	DropsAsTotal bool
	// RefusesLate says that the server may end a subscription that it seemed to accept, for example for a missing permission.
	RefusesLate bool
	// Stores says that a message which has not arrived may still be in the server. The target is then a target.Store.
	Stores bool
	// LogCapacity is for how many messages of a stream a new server allocates, before it reuses their memory; 0 if unknown.
	LogCapacity int
}

// Description is what a record says about the system under test. That of a plan holds assumptions. What the running
// server tells in their place is in Learnt.
type Description struct {
	Config     runrecord.Config    // without the sockets, which only a trial can see
	Promise    *runrecord.Promise  // nil for a probe or a simulation
	Versions   *runrecord.Versions // nil unless a third-party server was asked
	Path       *runrecord.Path     // without the counts; nil unless the plan has a Path
	Buffers    *PathBuffers        // without the send window and the sockets; nil if their sizes are unknown
	MaxBacklog SafeBacklog
	Windows    []Window         // of the clients
	ReadAhead  driver.ReadAhead // of the subscribers
	Retention  driver.Retention // what the messages take in the memory of the server
	Volume     driver.Volume    // what they are sure to take of this machine, if the bench starts the server
	// For StatisticsTime, the server's statistics of its connections grow by up to StatisticsPerSec bytes a second.
	StatisticsPerSec float64
	StatisticsTime   time.Duration
	// ReaderLimits has the server's limits for slow subscribers with their values, by what happens there, as runrecord.SlowCutOff.
	ReaderLimits map[string][]string
	// AnyBacklogLimits has those of them that a small backlog does not rule out: deadlines, and sizes that are only assumed.
	AnyBacklogLimits map[string][]string
	CutsOff          driver.Defect // see driver.Facts
	// Settings explains those of Config.System that a user can set, by name.
	Settings map[string]driver.Setting
}

// FlagsHint is the hint for a case that cannot be resolved.
const FlagsHint = "latencydemo --help-all lists the flags and their values"

// SystemsHint is the hint for a case that its system cannot run.
const SystemsHint = "docs/reference/systems.md says what each system can do"

// New validates s as far as that is possible without its system under test. The plan needs its Traits and a call of
// Complete. The errors of both are of type *cli.UsageError.
func New(s Spec) (*Plan, error) {
	c, err := s.Case.Resolve()
	if err != nil {
		return nil, cli.Usagef(FlagsHint, "%w", err)
	}
	backlogHint := workload.BacklogHint(s.Case.Backlog, &c)
	s.Case = c
	if err := s.checkAgainstCase(); err != nil {
		return nil, err
	}
	s.Sizes.IdleTimeout = cmp.Or(s.Sizes.IdleTimeout, workload.DefaultIdleTimeout)
	if !s.EndsBySize() {
		s.Sizes.MaxDeliveries = cmp.Or(s.Sizes.MaxDeliveries, workload.DefaultMaxDeliveries)
	}
	if s.Stderr == nil {
		s.Stderr = io.Discard
	}

	p := &Plan{Spec: s, UsersServer: s.Serve.Command != "" || s.External != nil}
	p.Warnings = finding.CodeTooShort.Warnings(backlogHint)
	file, err := c.PayloadFile.Read()
	if err != nil {
		return nil, cli.Usagef("give the file that the case was made with", "--payload-file: %w", err)
	}
	p.SetPayload(file)
	p.Serve.OwnCert = p.Serve.Command != "" && p.Login.tlsFlag() != ""
	if err := p.checkServe(); err != nil {
		return nil, err
	}
	p.Serve.allowForSetup(p.Case.Setup)
	if p.Serve.ReadyTimeout == 0 && p.External == nil {
		p.Serve.ReadyTimeout = p.Case.System.Traits().StartTimeout
	}
	if p.Serve.WithoutTLS() { // the server gets no certificate, so the clients must not use TLS
		p.Case.SystemSet = WithTLSOff(p.Case.SystemSet)
	}
	if err := p.checkExternal(); err != nil {
		return nil, err
	}
	return p, p.checkLogin()
}

// Complete checks what depends on p.Traits, and resolves every setting.
func (p *Plan) Complete() error {
	if err := p.checkLink(); err != nil {
		return err
	}
	if p.Diagnose && !p.Traits.QUIC {
		return cli.Usagef("leave it out", "--diagnose: this run does not use QUIC")
	}
	if err := p.checkTraceWrites(); err != nil {
		return err
	}
	if err := p.loadSettings(); err != nil {
		return err
	}
	p.Warnings = slices.Concat(p.Warnings,
		finding.CodeCanary.Warnings(p.Sizes.Canary.warning()),
		finding.CodeStamped.Warnings(p.stampWarning()),
		finding.CodeCrowdLimit.Warnings(p.crowdLimitWarning()),
		finding.CodeServerSetting.Warnings(p.frameWarning()),
		finding.CodeSmallWindow.Warnings(p.inflightWarning(), p.windowWarning()),
		finding.CodeNoEffect.Warnings(p.idleNodesWarning(), p.placeholderWarning()))
	return nil
}

// checkAgainstCase returns an error if the resolved case contradicts the sizes, or names processors
// that this process may not use.
func (s *Spec) checkAgainstCase() error {
	c := &s.Case
	if err := s.Sizes.Canary.check(c); err != nil {
		return err
	}
	if err := s.Sizes.Turn.check(c, s.Sizes.Total); err != nil {
		return err
	}
	hasLength := s.Sizes.Total > 0 || s.Sizes.Duration > 0
	if c.Burst > 0 && hasLength {
		return cli.Usagef("leave --total and --duration out",
			"--burst %d cannot be used with --total or --duration", c.Burst)
	}
	if no := workload.Refuses(c, workload.UseDuration); no != nil && s.Sizes.Duration > 0 {
		return &cli.UsageError{Err: &workload.FactorError{Factor: "duration", Err: errors.New(no.Text)}, Hint: no.Hint}
	}
	if no := workload.Refuses(c, workload.UseTotal); no != nil && s.Sizes.Total > 0 {
		return &cli.UsageError{Err: &workload.FactorError{Factor: "total", Err: errors.New(no.Text)}, Hint: no.Hint}
	}
	if err := s.checkProfileFits(); err != nil {
		return err
	}
	if err := s.checkFault(); err != nil {
		return err
	}
	if err := s.checkCrowd(); err != nil {
		return err
	}
	if err := checkPlacement(c); err != nil {
		return err
	}
	if no := workload.Refuses(c, workload.UseTracing); no != nil {
		if s.Sizes.TraceEvery > 0 {
			return cli.Usagef(no.Hint, "%s", no.Text)
		}
		s.Sizes.TraceEvery = -1
	}
	measuresFelix := c.Probe == workload.ProbeNone && c.System == workload.SystemFelix
	if s.Sizes.TraceEvery > 0 && !measuresFelix {
		return cli.Usagef("leave --trace-every out",
			"--trace-every %d: only Felix reports its stages", s.Sizes.TraceEvery)
	}
	return nil
}

// inflightWarning returns a warning if the client's byte budget is too small for the batches that
// --inflight asks for. Otherwise it returns "".
func (p *Plan) inflightWarning() string {
	c := p.Case
	if c.Inflight == 1 || !p.Traits.Checkpoints { // the default, or the Felix client is not used
		return ""
	}
	const lengthPrefixBytes = 4
	messageBytes := c.LargestMessage() + lengthPrefixBytes
	batchBytes := int64(c.Batch * messageBytes)
	budget := p.Client.PublishInflightBytes

	batchesThatFit := budget / batchBytes * int64(c.PublisherPools())
	batchesWanted := int64(c.Inflight) * int64(c.Publishers)
	if batchesThatFit >= batchesWanted {
		return ""
	}
	return fmt.Sprintf("only %d of %d batches in flight fit into publish_inflight_bytes (%s): "+
		"raise it with --client-set",
		batchesThatFit, batchesWanted, quantity.FormatSize(budget))
}

// The stream name that a trial uses when it starts its own broker.
const (
	OwnTenant    = "t1"
	OwnNamespace = "default"
	OwnStream    = "latency"
)

// Scopes returns the full name of each stream, for example t1/default/latency, t1/default/latency-1 and so on. The streams
// of replies follow.
func (p *Plan) Scopes() []wire.Scope {
	first := wire.Scope{Tenant: OwnTenant, Namespace: OwnNamespace, Stream: cmp.Or(p.Serve.Stream, OwnStream)}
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
	separator := cmp.Or(p.Case.System.Traits().Separator, "-")
	for publisher := range p.Case.ReplyStreams() {
		scope := first
		scope.Stream = strings.Join([]string{first.Stream, "reply", strconv.Itoa(publisher)}, separator)
		scopes = append(scopes, scope)
	}
	return scopes
}

// Describe returns the case and the settings as a record of this plan will show them.
func (p *Plan) Describe() runrecord.Plan {
	return runrecord.Plan{
		Schema:   runrecord.PlanSchema,
		Case:     p.CaseRecord(),
		Lossless: p.Lossless,
		Promise:  p.Description.Promise,
		Config:   p.Description.Config,
	}
}

// CaseRecord returns what the trial was asked to run.
func (p *Plan) CaseRecord() runrecord.Case {
	sizes := p.Sizes
	c := runrecord.Case{
		Key:           p.Case.Key(),
		Case:          p.Case,
		SendWindow:    p.BrokerConnWindow(),
		MaxDeliveries: sizes.MaxDeliveries,
		IdleTimeoutNs: int64(sizes.IdleTimeout),
		Seed:          sizes.Seed,
	}
	// Limits that the user did not set stay null.
	c.Total = optional.NonZero(sizes.Total)
	c.DurationNs = optional.NonZero(int64(max(0, sizes.Duration)))
	c.WarmupNs = int64(sizes.WarmupTime)
	if sizes.Warmup >= 0 && sizes.WarmupTime == 0 {
		c.Warmup = &sizes.Warmup
	}
	return c
}

// The phases of a trial, in order.
const (
	PhaseStart   = "start"
	PhaseWarmup  = "warm-up"
	PhaseMeasure = "measure"
	PhaseDrain   = "drain" // waiting for the last deliveries

	PhaseFinalRead = "final read" // looking for missing messages in the server
	PhaseEnd       = "end"
)

// Progress is a snapshot of a running trial, for a progress display. The fields after Elapsed describe the measure phase.
type Progress struct {
	Phase       string
	Elapsed     time.Duration // since the start of the trial
	Published   int64         // messages
	Delivered   int64         // messages received by the slowest subscriber
	Missing     int64         // deliveries that later ones have overtaken; they may still come
	MeanLatency time.Duration // of all deliveries so far
	Share       float64       // estimated fraction of the phase that is complete, from 0 to 1
	Measured    time.Duration // time since the first message
}

// SimulatedBroker is a fake broker for testing the benchmark itself. It delays, loses, repeats and reorders batches exactly as
// configured, and records what it did, so the correct result of a trial is known. The rest of the trial runs the same code as
// with a real broker. The zero value delivers everything at once.
//
// Publishers and subscribers must run in the process that calls Run, and each stream must have exactly one subscriber.
type SimulatedBroker struct {
	// Delays lists the times from publish to delivery. The batches of each stream cycle through the list. Later batches wait
	// behind earlier batches.
	Delays []time.Duration
	Rate   float64 // messages/s that each stream delivers; 0 = no limit

	// Faults to inject. Batches are counted per stream from the end of the warm-up; 0 = never.
	LoseEvery   int // every n-th batch is lost
	RepeatEvery int // every n-th batch arrives twice
	SwapEvery   int // the first two of every n batches arrive in reverse order; publishers must not wait for acks

	// Served is an output, set when the trial ends: the delays and the rate actually achieved after the warm-up. On a busy
	// machine they differ slightly from Delays and Rate. Served stays empty if neither Delays nor Rate is set.
	Served Served
}

// Served holds a SimulatedBroker's own measurements of its deliveries.
type Served struct {
	Delays []time.Duration // from the publish to the delivery of each batch, in ascending order
	PerSec float64         // messages per second, from the first publish to the last delivery
}
