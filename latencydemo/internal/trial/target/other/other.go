package other

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"

	"felix/internal/cli"
	"felix/internal/felix/transport"
	"felix/internal/machine/remains"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/enum"
	"felix/internal/small/optional"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target/sut"
	"felix/latencydemo/internal/trial/usage"
)

// otherSystem is a third-party messaging system, such as NATS, that a trial measures in place of Felix.
type otherSystem struct {
	plan     *runplan.Plan
	system   driver.Driver     // starts the server and connects clients
	trial    driver.Trial      // the input for system: the load and the value of each setting
	promise  runrecord.Promise // the delivery guarantees that apply to this trial
	facts    *driver.Facts     // what the running server has told; nil until it was asked
	logins   logins            // what the connections of this process have shown
	adjusted map[string]string // the values that the clients cannot use, by name
	tag      uint32            // of the trial's messages, once Start or Serve was called
}

// tlsSetting is a setting that all other systems have. Felix always uses TLS.
var tlsSetting = driver.Setting{
	Name: runplan.TLSSettingName, Help: "whether clients and server use TLS", Default: "on", Values: []string{"on", "off"},
	ByClient: true,
}

// New looks up and configures the system that p names.
func New(p *runplan.Plan) (sut.Target, error) {
	c := &p.Case
	found := driver.Find(c.System)
	if found == nil {
		return nil, cli.Usagef(c.System.Hint("docs/reference/drivers.md tells how to add a system"),
			"--system %s: this latencydemo has no such driver; want %s", c.System, enum.OneOf(workload.SystemNames()))
	}
	if err := c.System.Traits().Check(c); err != nil {
		return nil, cli.Usagef(runplan.SystemsHint, "%w", err)
	}
	o := &otherSystem{plan: p, system: found, trial: driver.Trial{Case: *c, Seed: p.Sizes.Seed, UsersServer: p.UsersServer, End: p.End}}
	o.trial.NearKeys, o.trial.Longest, o.trial.Away = p.NearKeys, p.LongestLoad(), p.LongestAbsence()
	o.trial.FollowsCheck = p.Rehearsal || p.InSession && !p.Checking
	if p.Form != nil {
		o.trial.Sample = p.Form.Wrap(measure.Marker(0))
	}
	if err := o.configure(); err != nil {
		return nil, err
	}
	return o, nil
}

func (o *otherSystem) SystemTraits() runplan.Traits {
	return runplan.Traits{UnlimitedQueues: true, DropsAsTotal: true, RefusesLate: true, Stores: o.stores()}
}

func (o *otherSystem) Describe() {
	o.plan.Lossless = o.lossless()
	o.plan.Description = runplan.Description{
		Config:   runrecord.Config{System: o.settings(o.plan.Serve), Changed: o.changed(), Sockets: []runrecord.Socket{}},
		Promise:  new(o.promise),
		Versions: o.versions(),
		Settings: map[string]driver.Setting{},
	}
	for _, s := range o.allSettings() {
		o.plan.Description.Settings[s.Name] = s
	}
	o.plan.Description.ReaderLimits, o.plan.Description.AnyBacklogLimits = o.readerLimits()
	o.plan.Description.CutsOff = optional.OrZero(o.facts).CutsOff
	if windowed, ok := o.system.(driver.Windowed); ok {
		o.plan.Description.Windows = runplan.WindowsUnder("--system-set", windowed.Windows(&o.trial)...)
	}
	if reader, ok := o.system.(driver.AheadReader); ok {
		o.plan.Description.ReadAhead = reader.ReadAhead(&o.trial)
	}
	if syncer, ok := o.system.(driver.Syncer); ok {
		o.plan.Description.Config.SyncPeriodNs = int64(syncer.SyncPeriod(&o.trial))
	}
	if limiter, ok := o.system.(driver.BacklogLimiter); ok {
		o.plan.Description.MaxBacklog = runplan.SafeBacklogOf(&o.plan.Case, limiter.MaxBacklog(&o.trial))
	}
	o.plan.Description.Retention = driver.DefaultRetention(&o.trial.Case, o.stores())
	if retainer, ok := o.system.(driver.Retainer); ok {
		o.plan.Description.Retention = retainer.Retention(&o.trial)
	}
	if sizer, ok := o.system.(driver.Sizer); ok && o.plan.External == nil {
		o.plan.Description.Volume = sizer.Volume(&o.trial, o.plan.LeastStored())
	}
}

// readerLimits returns Description.ReaderLimits and AnyBacklogLimits, in the words of the server's configuration.
func (o *otherSystem) readerLimits() (limits, withAnyBacklog map[string][]string) {
	limits, withAnyBacklog = map[string][]string{}, map[string][]string{}
	for _, s := range o.system.Settings() {
		if _, serverHasIt := o.plan.Description.Config.System[s.Name]; s.SlowReader == "" || !serverHasIt {
			continue
		}
		limit := cmp.Or(s.ServerKey, s.Name) + " " + o.trial.Set[s.Name]
		if o.trial.Assumed(s.Name) {
			limit += " (assumed)"
		}
		limits[s.SlowReader] = append(limits[s.SlowReader], limit)
		if s.Deadline || o.trial.Assumed(s.Name) {
			withAnyBacklog[s.SlowReader] = append(withAnyBacklog[s.SlowReader], limit)
		}
	}
	return limits, withAnyBacklog
}

// learn replaces the assumptions with what the server has told. It does nothing if p is nil.
func (o *otherSystem) learn(p *role.Prepared) error {
	if p == nil {
		return nil
	}
	o.facts, o.trial.Facts = &p.Facts, &p.Facts
	o.trial.InUse = p.InUse != nil
	return o.configure()
}

// told returns the values that the server has reported, by name.
func (o *otherSystem) told() map[string]string { return optional.OrZero(o.facts).Set }

// configure gives every setting its value, and then asks the system what it guarantees with those values.
func (o *otherSystem) configure() error {
	values, err := driver.Configure(o.system, o.trial.Case.Policy, o.trial.Case.SystemSet, tlsSetting)
	if err != nil {
		return cli.Usagef("latencydemo --dry-run --system NAME lists the settings of a system",
			"--system-set: %w", err)
	}
	for _, s := range o.system.Settings() {
		if _, givenByUser := o.trial.Case.SystemSet[s.Name]; !givenByUser {
			values[s.Name], _ = o.defaultOf(s)
		}
	}
	if name, value := o.impliedByNoAcks(); name != "" {
		values[name] = value
	}
	for name, value := range o.told() {
		if value != "" {
			values[name] = value
		}
	}
	o.trial.Unconfirmed = nil
	for _, s := range o.system.Settings() {
		value, asked := o.told()[s.Name] // an empty value says that the clients cannot apply it on this server
		if o.trial.UsersServer && value == "" && (asked || !s.ByClient) {
			o.trial.Unconfirmed = append(o.trial.Unconfirmed, s.Name)
		}
	}
	for name, value := range o.told() {
		if _, isSetting := values[name]; o.trial.UsersServer && value == "" && !isSetting {
			o.trial.Unconfirmed = append(o.trial.Unconfirmed, name)
		}
	}
	o.trial.Set = values
	o.adjust()
	o.trial.TLS, o.trial.WebSocket = values[tlsSetting.Name] == "on", o.trial.Case.UsesWebSocket()

	o.promise, err = o.system.Promise(&o.trial)
	if err != nil {
		return cli.Usagef(runplan.SystemsHint,
			"--system %s: %w", o.trial.Case.System, err)
	}
	o.promise.TLS = o.trial.TLS
	if c := &o.trial.Case; o.promise.Order == runrecord.OrderPerPartition && c.PartitionCount() == 1 && c.Members() == 1 {
		o.promise.Order = runrecord.OrderPerPublisher // the same guarantee, and comparable with that of other systems
	}
	return nil
}

// adjust replaces the values that the clients cannot use with those that they use.
func (o *otherSystem) adjust() {
	adjuster, ok := o.system.(driver.Adjuster)
	if !ok {
		return
	}
	o.adjusted = map[string]string{}
	for name, used := range adjuster.Adjust(&o.trial) {
		o.adjusted[name], o.trial.Set[name] = o.trial.Set[name], used
	}
}

// impliedByNoAcks returns the setting that --acks none stands for in this case, if there is one.
func (o *otherSystem) impliedByNoAcks() (name, value string) {
	if traits := o.trial.Case.System.Traits(); traits.OmitNoAcks && o.trial.Case.Acks == workload.AcksNone {
		name, value, _ = strings.Cut(traits.NoAcks, "=")
	}
	return name, value
}

// lossless returns whether the system delivers every message in the absence of failures.
func (o *otherSystem) lossless() runrecord.Lossless {
	switch o.promise.SlowReader {
	case runrecord.SlowBlocks, runrecord.SlowCatchUp:
		return runrecord.LosslessYes
	case runrecord.SlowCutOff, runrecord.SlowThrottles: // a slow subscriber loses its connection, which makes the run invalid
		return runrecord.LosslessAlmost
	}
	return runrecord.LosslessNo
}

func (o *otherSystem) Publishers(
	ctx context.Context, a *role.Access, _ *transport.Monitor, _ sut.Tracing,
) (driver.Publishers, error) {
	if err := o.learn(a.Prepared); err != nil {
		return nil, err
	}
	if a.Nodes != nil {
		return o.spreadPublishers(ctx, a)
	}
	return o.publishersAt(ctx, &o.trial, a)
}

func (o *otherSystem) publishersAt(ctx context.Context, t *driver.Trial, a *role.Access) (driver.Publishers, error) {
	s, err := o.serverOfLoad(a)
	if err != nil {
		return nil, err
	}
	pubs, err := o.system.Publishers(ctx, t, s)
	return pubs, o.connectError(a, err)
}

func (o *otherSystem) Subscribers(
	ctx context.Context, a *role.Access, _ *transport.Monitor, _ sut.Tracing,
) (driver.Subscribers, error) {
	if err := o.learn(a.Prepared); err != nil {
		return nil, err
	}
	o.plan.Description.Promise, o.plan.Lossless = new(o.promise), o.lossless() // a child process has only now learnt the facts
	// A subscription to a store is a position in it, which misses nothing. Markers would only stay in the user's streams.
	if a.Nodes != nil || a.MayLag && !o.stores() {
		return o.spreadSubscribers(ctx, a)
	}
	return o.subscribersAt(ctx, &o.trial, a)
}

func (o *otherSystem) subscribersAt(ctx context.Context, t *driver.Trial, a *role.Access) (driver.Subscribers, error) {
	s, err := o.serverOfLoad(a)
	if err != nil {
		return nil, err
	}
	subs, err := o.system.Subscribers(ctx, o.forReaders(t, a), s)
	return subs, o.connectError(a, err)
}

// allSettings returns the driver's own settings, and those that the bench adds.
func (o *otherSystem) allSettings() []driver.Setting {
	return append(slices.Concat(o.system.Settings(), driver.SharedSettings(o.system)), tlsSetting)
}

// settings returns the value and the source of each of the system's settings, for the trial's record.
func (o *otherSystem) settings(serve runplan.Serve) map[string]runrecord.Setting {
	records := map[string]runrecord.Setting{}
	for name, value := range o.told() {
		records[name] = runrecord.Setting{Value: value, From: runrecord.ToldByServer}
		if value == "" {
			records[name] = runrecord.Setting{From: "unknown"}
		}
	}
	for _, s := range o.allSettings() {
		from := o.sourceOf(s, serve)
		told, asked := o.told()[s.Name]
		_, givenByUser := o.trial.Case.SystemSet[s.Name]
		switch {
		case asked && told == "" && !s.ByClient && !givenByUser: // the server lacks the setting, and so its default
			continue
		case o.adjusted[s.Name] != "":
			from = "client, in place of " + o.adjusted[s.Name]
		case o.trial.Assumed(s.Name):
			from = runrecord.AssumedPrefix + from
		case o.usersChoice() && told != "":
			from = runrecord.ToldByServer
		}
		records[s.Name] = runrecord.Setting{Value: o.trial.Set[s.Name], From: from}
	}
	return records
}

// usersChoice reports whether the user has configured the server, or may have done so with a setup.
func (o *otherSystem) usersChoice() bool { return o.trial.UsersServer || o.trial.Case.Setup != "" }

// versions returns the versions of server and client library. It returns nil if the server was not asked.
func (o *otherSystem) versions() *runrecord.Versions {
	if o.facts == nil {
		return nil
	}
	return &runrecord.Versions{Server: optional.NonZero(o.facts.Server), Client: optional.NonZero(o.facts.Client)}
}

// sourceOf says where the value of s came from. The cases are in order of precedence.
func (o *otherSystem) sourceOf(s driver.Setting, serve runplan.Serve) string {
	_, givenByUser := o.trial.Case.SystemSet[s.Name]
	switch implied, _ := o.impliedByNoAcks(); {
	case s.Name == implied:
		return "flag --acks"
	case s.Name == tlsSetting.Name && serve.WithoutTLS():
		return "flag --serve"
	case givenByUser:
		return "flag --system-set"
	}
	_, from := o.defaultOf(s)
	return from
}

// runningServer is a running server of an otherSystem. Its resource usage is known only through the kernel.
type runningServer struct {
	*otherSystem
	target  *driver.Server       // how clients reach it
	process usage.WatchedProcess // measures its CPU time and memory

	prepared     *role.Prepared              // set by prepare
	remove       func(context.Context) error // deletes what prepare has created on the server; may be nil
	spareNodes   []*driver.Server            // through which remove is tried if the node of target has ended
	dropWatch    driver.DropWatch            // nil unless the driver is a DropWatcher
	dropsUnknown error                       // why the server does not tell its drops; nil if it does or was not asked
}

// prepare lets the system create what the trial needs on the server, and then asks the server about itself. The caller
// must call stop or cleanUp even if prepare fails.
func (s *runningServer) prepare(ctx context.Context) (err error) {
	if held := s.plan.Held; held != nil {
		s.process.Started = held.Started
	}
	if s.plan.SimulatedMachine == nil {
		s.process.Find("tcp", s.target.Addr)
	}
	s.target.Pid, s.target.TrialID = s.process.PID, strings.ToLower(rand.Text()[:12])
	if s.plan.Remove != "" {
		s.prepared = &role.Prepared{}
		return s.removeRun(ctx, s.plan.Remove)
	}
	stillLeft, spared := s.removeAbandoned(ctx)
	s.target.Objects = remains.New(s.plan.Remains, s.target.TrialID, s.tags())
	if s.trial.InUse = s.plan.InUse(); !s.trial.InUse {
		s.target.Objects.Exempt()
	} else {
		s.target.Admitting = admitting(s.plan.AllowUnchecked)
	}
	if preparer, ok := s.system.(driver.Preparer); ok {
		var streams []string
		if streams, s.remove, err = preparer.Prepare(ctx, &s.trial, s.target); err != nil {
			return s.prepareError(err)
		}
		s.target.Streams = streams
	}
	s.prepared = &role.Prepared{
		TrialID: s.target.TrialID, Streams: s.target.Streams, StreamsNamed: s.target.StreamsNamed, ReplyPrefix: s.target.ReplyPrefix,
		StillLeft: stillLeft, Spared: spared, InUse: s.inUse(), Set: s.process.Set(),
	}
	if inspector, ok := s.system.(driver.Inspector); ok {
		if s.prepared.Facts, err = inspector.Inspect(ctx, &s.trial, s.target); err != nil {
			return s.prepareError(err)
		}
	}
	if err := s.checkGiven(s.prepared.Facts.Set); err != nil {
		return err
	}
	if err := s.addTLSFacts(ctx); err != nil {
		return s.prepareError(err)
	}
	if err := s.learn(s.prepared); err != nil {
		return err
	}
	return s.watchDrops(ctx)
}

// prepareError adds advice to an error of Prepare or Inspect.
func (s *runningServer) prepareError(err error) error { return s.withAdvice(s.target.Addr, err) }

func (o *otherSystem) withAdvice(addr string, err error) error {
	if finding.CodeOf(err) == finding.CodeNotRuledOut {
		return err
	}
	if hinted, ok := errors.AsType[*driver.HintError](err); ok {
		hint := hinted.Hint
		if sut.IsTimeout(err) { // the server has refused nothing
			hint = sut.TimeHint(err)
		}
		return cli.Usagef(hint, "%s at %s: %w", o.trial.Case.System, addr, err)
	}
	return o.connectError(&role.Access{Addr: addr}, err)
}

// ServerPID implements role.LocalServer.
func (s *runningServer) ServerPID() int { return s.process.PID }

// Mark starts measuring the server's resource usage at the end of the warm-up.
func (s *runningServer) Mark(context.Context, int64) error {
	s.process.HasPast = s.plan.External != nil || s.plan.Held != nil
	s.process.MayRestart = s.trial.Case.Fault.Run != ""
	s.process.Mark()
	s.process.Sample()
	return nil
}

// Freeze implements role.Freezer.
func (s *runningServer) Freeze() { s.process.Freeze() }

// Stop returns the server's counters and resource usage, and cleans up. The server itself keeps running.
func (s *runningServer) Stop(ctx context.Context) (_ *role.Result, err error) {
	var counts *role.ServerCounts
	dropsCount := s.trial.End == driver.BothEnds // on a path, a drop excuses nothing
	if dropsCount {
		counts, err = s.Counters(ctx)
	}
	if s.dropWatch != nil {
		s.dropWatch.Close()
	}
	const noHint = ""
	r := &role.Result{Server: counts, Process: s.process.Result(noHint)}
	if held := s.plan.Held; held != nil && held.Lines != "" {
		r.Lines = heldLines(ctx, held.Lines)
	}
	if dropsCount && s.dropsUnknown != nil {
		r.Warn = append(r.Warn, finding.CodeUnobserved.Warning("the server's drops are unknown: %v", s.dropsUnknown))
	}
	r.Warn = append(r.Warn, finding.CodeCleanUp.Warnings(s.cleanUp(ctx)...)...)
	r.Warn = append(r.Warn, finding.CodeSpared.Warnings(s.target.Own().SparedTexts()...)...)
	return r, err
}
