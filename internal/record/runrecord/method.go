package runrecord

import (
	"slices"
	"strings"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/small/optional"
)

// Method numbers the bench's ways of measuring. Build.BenchDigest changes with every edit of the measuring code, but there is a new
// Method only when figures are known to move with it. Measuring.Distortion says which.
type Method int

const (
	// MethodGreedyLoops has busy loops that keep a CPU until the next tick, so that some messages wait for milliseconds.
	MethodGreedyLoops Method = iota
	// MethodYieldingLoops has busy loops that give way.
	MethodYieldingLoops
	// MethodSparingWatch also keeps its periodic work from holding up one message in a hundred.
	MethodSparingWatch
	// MethodShippedThreads also lets Felix's broker choose its threads, and no longer gives it a fixed share of the CPUs.
	MethodShippedThreads
	// MethodEqualServers also lets every other server choose its threads, gives all the kernel's timer slack, and binds all to the
	// CPUs of --procs.
	MethodEqualServers
	// MethodShippedClients also leaves Felix's client its dropping queue under --policy production, makes publishers with a
	// connection each separate clients, and gives many streams the lead that they need.
	MethodShippedClients
	// MethodFixedThreads also fixes the threads of Felix's broker before a trial without a fixed rate, and shares the CPUs with a
	// running one.
	MethodFixedThreads
	// MethodFairTurns also gives the publishers of a saturating load turns of several messages, and Felix with many clients all CPUs.
	MethodFairTurns
	// MethodShortRuns also ends floods and closed loops sooner. Their peaks of memory and their queues have less time to grow, and
	// allocations that are made once weigh more.
	MethodShortRuns
	// MethodLeadUntilDrop also lets the lead outgrow the assumed queues of a running Felix until a message is missing.
	MethodLeadUntilDrop
	// MethodShortTurns also ends trials sooner that take turns with others, which moves their memory as MethodShortRuns did.
	MethodShortTurns
	// MethodOwnStreamsClient also reads Redis Streams with the bench's own client, which takes less CPU time than go-redis did.
	MethodOwnStreamsClient

	// CurrentMethod is that of this code.
	CurrentMethod = MethodOwnStreamsClient
)

// AwakeByLoops is the value of Host.AwakeBy if busy loops ran.
const AwakeByLoops = "busy loops"

// RanLoops reports whether busy loops kept the machine's CPUs awake.
func (h *Host) RanLoops() bool { return optional.OrZero(h.AwakeBy) == AwakeByLoops }

// Measuring says how some trials of one bench were measured.
type Measuring struct {
	Method Method
	Loops  bool // busy loops ran, in any trial and on any machine
	Paced  bool // messages were due on a schedule, so that any pause of the bench delayed some

	AutoThreads  bool // the bench has started Felix's broker, and the user has not chosen its threads
	RivalThreads bool // it has started another server that may be in Go, under a load for which it once chose the threads
	OtherStart   bool // it has started a server to which it once gave a long timer slack, or with --procs all CPUs
	OtherClients bool // the case is one whose clients MethodShippedClients has changed
	LooseThreads bool // the case is one whose threads MethodFixedThreads has changed
	ManyClients  bool // the case is one that MethodFairTurns has changed
	ShortFlood   bool // it is a flood that MethodShortRuns has shortened
	ShortLoop    bool // it is a closed loop whose measurement or warm-up MethodShortRuns has shortened by much
	InTurns      bool // it has shared the machine with other trials
	AssumedLead  bool // the lead was bound by queues that the bench had to assume
	ReadsStreams bool // the case has subscribers of Redis Streams

	ServerCPU, ServerMemory Origin
}

// MeasuringChanged tells a reader why two measurements are not Comparable.
const MeasuringChanged = "the measuring changed: the older bench distorted a figure"

// MeasuringOf returns how the trials were measured.
func MeasuringOf(trials ...*Record) (how Measuring) {
	for _, r := range trials {
		how.Add(r)
	}
	return how
}

// Add takes in one more trial.
func (how *Measuring) Add(r *Record) {
	how.Method = max(how.Method, r.Method) // a trial that left no result has none
	how.Loops = how.Loops || r.Host.RanLoops() || slices.ContainsFunc(r.Machines, func(m Machine) bool { return m.RanLoops() })
	server, reported := r.Server(), optional.OrZero(r.Server().Reported)
	how.ServerCPU |= originOf(server.UserNs, reported.CPUNs)
	how.ServerMemory |= originOf(server.MaxRSSBytes, reported.MaxRSSBytes)
	how.Paced = how.Paced || r.Case.Rate > 0
	how.OtherClients = how.OtherClients || r.hadOtherClients()
	how.LooseThreads = how.LooseThreads || r.hadLooseThreads()
	how.ManyClients = how.ManyClients || r.hadManyClients()
	how.AssumedLead = how.AssumedLead || optional.OrZero(r.Rates.Lead).MostAssumed
	how.InTurns = how.InTurns || r.Together != nil
	how.ReadsStreams = how.ReadsStreams || r.Case.System.String() == "redis-streams" && !workload.Has(&r.Case.Case, workload.NoDeliveries)
	how.addLength(&r.Case)
	if slices.ContainsFunc(r.Processes, func(p Process) bool { return p.GOMAXPROCS != nil }) && workload.StartsServer(&r.Case.Case) {
		how.addServer(r)
	}
}

// addLength takes in a case whose length the bench may have chosen.
func (how *Measuring) addLength(c *Case) {
	automatic := optional.OrZero(c.Total) == 0 && optional.OrZero(c.DurationNs) == 0
	if c.MeasuresThroughput() {
		how.ShortFlood = how.ShortFlood || automatic && c.Load != workload.LoadSaturate
	} else if c.Load == workload.LoadClosed && c.Fanout > 2 {
		how.ShortLoop = how.ShortLoop || automatic && c.MaxDeliveries == workload.DefaultMaxDeliveries || c.AllStreams() > 1
	}
}

// addServer takes in a trial that has started its server.
func (how *Measuring) addServer(r *Record) {
	c, byCommand := &r.Case.Case, r.namesItsServer()
	auto := r.Env["GOMAXPROCS"] == "" && workload.StartsUnlimitedServer(c)
	how.AutoThreads = how.AutoThreads || auto && c.System == workload.SystemFelix
	how.RivalThreads = how.RivalThreads || auto && !workload.ClientsTakeAllCPUs(c) && c.System != workload.SystemFelix &&
		(byCommand || !slices.Contains(builtInWithoutGo, c.System.String()))
	longSlack := !byCommand && c.EffectiveTimerSlack() != c.TimerSlack.ForCommands()
	how.OtherStart = how.OtherStart || longSlack || c.Procs > 0
}

func (r *Record) hadOtherClients() bool {
	c, lead := &r.Case.Case, optional.OrZero(r.Rates.Lead)
	blocked := r.Config.Client["client_sub_queue_policy"].From == "policy production"
	pooled := c.System == workload.SystemFelix && c.Probe == workload.ProbeNone && c.PublisherPools() > 1
	atLimitOfOne := c.AllStreams() > 1 && lead.MostBytes > 0 && lead.MeanBytes > lead.MostBytes/2
	ledOtherwise := c.Load == workload.LoadSaturate && c.Lead == 0 && (atLimitOfOne || runsize.LeadSlack(c) > runsize.LeastLeadSlack)
	return blocked || pooled || ledOtherwise
}

// hadLooseThreads reports whether Felix and its clients could take each other's CPUs at full speed. Lone messages of one
// publisher had one thread already.
func (r *Record) hadLooseThreads() bool {
	c := &r.Case.Case
	if c.System != workload.SystemFelix || r.Env["GOMAXPROCS"] != "" || r.Server().GOMAXPROCS == nil {
		return false
	}
	besideRunning := c.Topology == workload.TopologyExternal && c.CPUs == "" && c.Unpaced()
	return besideRunning || workload.StartsUnlimitedServer(c) && workload.FollowsFelix(c) && !workload.SendsOneAtATime(c)
}

// hadManyClients reports whether publishers could queue for the lead, or had only a share of the CPUs although they are many.
func (r *Record) hadManyClients() bool {
	c := &r.Case.Case
	queued := c.Load == workload.LoadSaturate && c.AllPublishers() > 1
	return queued || workload.HasManyFelixClients(c) && c.Procs == 0 && c.CPUs == "" && r.Env["GOMAXPROCS"] == ""
}

// builtInWithoutGo lists the systems whose usual server has no use for GOMAXPROCS.
var builtInWithoutGo = []string{"mqtt", "redis", "redis-streams", "kafka", "rabbitmq"}

// namesItsServer reports whether the user has chosen the server's command. Only the command line tells.
func (r *Record) namesItsServer() bool {
	return slices.ContainsFunc(r.Command, func(arg string) bool {
		flag, _, _ := strings.Cut(arg, "=")
		return flag == "--serve" || flag == "--target"
	})
}

// Distortion is what has made a good part of a figure, other than the system that was measured. The gravest comes last.
type Distortion int

const (
	Undistorted Distortion = iota
	DistortedByLength
	DistortedByManyClients
	DistortedByLooseThreads
	DistortedByClients
	DistortedByStart
	DistortedByThreads
	DistortedByWatch
	DistortedByLoops
)

// Distortion returns what the bench is known to have done to the metric. It does not depend on the metric's value, or a
// regression could move a figure out of its own history.
func (how Measuring) Distortion(m Metric) Distortion {
	const firstHitByWatch = 99 // percentile
	switch {
	case how.Method == MethodGreedyLoops && how.Loops && m.followsTail():
		return DistortedByLoops
	case how.Method < MethodSparingWatch && how.Paced && m.Info().Percentile >= firstHitByWatch:
		return DistortedByWatch
	case how.Method < MethodShippedThreads && how.AutoThreads, how.Method < MethodEqualServers && how.RivalThreads:
		return DistortedByThreads
	case how.Method < MethodEqualServers && how.OtherStart:
		return DistortedByStart
	case how.Method < MethodShippedClients && how.OtherClients, how.Method < MethodLeadUntilDrop && how.AssumedLead,
		how.Method < MethodOwnStreamsClient && how.ReadsStreams:
		return DistortedByClients
	case how.Method < MethodFixedThreads && how.LooseThreads:
		return DistortedByLooseThreads
	case how.Method < MethodFairTurns && how.ManyClients:
		return DistortedByManyClients
	case how.Method < MethodShortRuns && (how.ShortFlood || how.ShortLoop) && m.followsMemory(),
		how.Method < MethodShortTurns && how.InTurns && m.followsMemory(),
		how.Method < MethodShortRuns && how.ShortFlood && m.Info().Kind == LatencyMetric:
		return DistortedByLength
	}
	return Undistorted
}

// Comparable reports whether a difference in each of the metrics may be put down to what was measured.
func (how Measuring) Comparable(other Measuring, metrics ...Metric) bool {
	differs := func(m Metric) bool { return how.Distortion(m) != other.Distortion(m) }
	return how.Method == other.Method || !slices.ContainsFunc(metrics, differs)
}

// followsTail reports whether a few slow messages decide the metric.
func (m Metric) followsTail() bool {
	const median = 50
	return m.Info().Percentile > median || m == ConnectP99
}

// followsMemory reports whether the metric is of memory that was held or allocated.
func (m Metric) followsMemory() bool {
	return m.Info().Kind == MemoryMetric || m == AllocBytesPerDelivery || m == AllocsPerDelivery
}
