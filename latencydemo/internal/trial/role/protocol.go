package role

import (
	"encoding/json"
	"slices"
	"sync/atomic"
	"time"

	"felix/internal/felix/wire"
	"felix/internal/machine/meters"
	"felix/internal/machine/remains"
	"felix/internal/machine/serverset"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/harm"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/runplan"
)

// This file defines the protocol between the process that drives a trial (the runner) and its child
// processes (the roles: broker, publisher, subscriber and so on). The runner sends a Doc and
// then one command, called a word, per line. The role answers with lines of JSON. An abridged example:
//
//	stdin                 stdout
//	{"case":{...},...}    {"ready":{}}
//	warmup                {"done":{"word":"warmup","published":{...}}}
//	mark 123456789        {"done":{"word":"mark"}}
//	measure               {"done":{"word":"measure","published":{...}}}
//	stop 10000            {"result":{...}}
//
// "The mark" below is the moment at which the warm-up ends and the measurement begins.

// Doc is the first line that a role reads. It holds the role's whole configuration.
type Doc struct {
	Case     workload.Case   `json:"case"`
	Sizes    runplan.Sizes   `json:"sizes"`
	Payload  []byte          `json:"payload,omitempty"` // the content of Case.PayloadFile, whose path may mean nothing to the role
	Settings json.RawMessage `json:"settings"`          // made by settings.Resolved.Marshal
	Broker   *BrokerDoc      `json:"broker,omitempty"`
	Serve    runplan.Serve   `json:"serve,omitzero"` // how to start the server of a system other than Felix
	Path     *runplan.Path   `json:"path,omitempty"`
	Access   *Access         `json:"access,omitempty"`
	Tag      uint32          `json:"tag"` // embedded in every message of this trial
	Profile  *ProfileDoc     `json:"profile,omitempty"`

	UsersServer bool `json:"users_server,omitempty"` // see driver.Trial

	// Set only in a trial on several machines.
	Rank         bool  `json:"rank,omitempty"`           // the process has no role and only monitors its machine
	Sharing      int   `json:"sharing,omitempty"`        // number of roles on the same processors, including this role
	ClockAheadNs int64 `json:"clock_ahead_ns,omitempty"` // the role's clock minus the runner's clock

	// See runplan.Spec.
	Remains remains.Server `json:"remains,omitzero"`
	Remove  string         `json:"remove,omitempty"`
}

// BrokerDoc configures the process that accepts connections. That is usually the broker. A probe,
// which measures the bare transport, has a relay instead (two hops), or lets the publishers connect
// directly to the subscribers (one hop).
type BrokerDoc struct {
	CertPEM []byte            `json:"cert_pem"`
	KeyPEM  []byte            `json:"key_pem"`
	JWKS    map[string][]byte `json:"jwks"`            // the keys that verify the clients' tokens
	Host    string            `json:"host,omitempty"`  // listening host of a probe or third-party server; "" = as configured
	Addr    string            `json:"addr,omitempty"`  // at which a Felix broker must listen again; "" = as configured
	Pprof   bool              `json:"pprof,omitempty"` // whether a third-party server will be profiled
}

// Access holds the address and the credentials with which a client reaches the broker.
type Access struct {
	Nodes  *runplan.Nodes `json:"nodes,omitempty"` // over which the clients are spread; nil if all dial Addr
	Spare  *runplan.Nodes `json:"spare,omitempty"` // all that the user has named, for clients that fail after a fault; may be nil
	Path   string         `json:"path,omitempty"`  // of the server's URL
	Addr   string         `json:"addr"`
	Scopes Scopes         `json:"scopes"` // the full name of each stream

	runplan.Login

	// Tokens maps each tenant, including Tenant, to its token. It is set only if the benchmark configures tenants.
	Tenant string            `json:"tenant"`
	Tokens map[string]string `json:"tokens,omitempty"`

	Prepared *Prepared `json:"prepared,omitempty"` // for a third-party server, once it has been asked

	// MayLag says that a subscription may take effect only after the server has confirmed it. A server that the bench has
	// started gets no such allowance, unless it is a cluster: there, a missed first message is a defect.
	MayLag bool `json:"may_lag,omitempty"`
	// Settled may be nil. It learns how late the subscriptions were, if the subscribers have waited for them.
	Settled func(runrecord.SubscriptionDelay) `json:"-"`

	Listen *BrokerDoc `json:"listen,omitempty"` // the subscribers' own listener in a one-hop probe

	// Shared is the result of Plan.SharedTags.
	Shared *stamped.Tags `json:"shared,omitempty"`

	// Exclusive says that a message of somebody else on the streams of the publishers ends the load.
	Exclusive bool `json:"exclusive,omitempty"`

	// Far is set on a path. The subscribers use it, and all other fields are about the near end.
	Far *Access `json:"far,omitempty"`
	// Tag is set in that access, where the messages of the trial lie among those of other people.
	Tag *uint32 `json:"tag,omitempty"`
	// Intact reports whether a message of the load has the content that it was given. It is nil before the load.
	Intact func(payload []byte) bool `json:"-"`
	// DropNotices makes a subscription count as dropped what the server tells it of. See runplan.SafeBacklog.Notices.
	DropNotices bool `json:"-"`

	Guard *harm.Guard `json:"-"` // of the runner; nil in other processes, and if there is nothing to guard
	// LoadLogins becomes Logins for the publishers and subscribers in the runner's process. It is nil in other processes.
	LoadLogins *driver.Logins `json:"-"`
	// ReportDeliveries says that the guard of the publishers needs to know how far the subscribers have come.
	ReportDeliveries bool `json:"report_deliveries,omitempty"`

	// See driver.Server.
	TimedOut    func(settings string) `json:"-"`
	Broke       func(error)           `json:"-"`
	Roll        *driver.RollCall      `json:"-"`
	Scouting    bool                  `json:"-"`
	FaultDue    func() bool           `json:"-"`
	Removable   []atomic.Int64        `json:"-"`
	ConnectTime *atomic.Int64         `json:"-"`
	RoundTrip   func(time.Duration)   `json:"-"`
	Observer    driver.Observer       `json:"-"`
	Logins      *driver.Logins        `json:"-"`
}

// AllNodes returns the addresses that publishers and subscribers dial.
func (a *Access) AllNodes() runplan.Nodes {
	if a.Nodes != nil {
		return *a.Nodes
	}
	return runplan.Nodes{Publishers: []string{a.Addr}, Subscribers: []string{a.Addr}}
}

// KnownNodes returns every address that the user has named or the server has advertised, beginning with a.Addr.
func (a *Access) KnownNodes() []string {
	all, spare := a.AllNodes(), optional.OrZero(a.Spare)
	return phrase.Distinct(slices.Concat([]string{a.Addr}, all.Publishers, all.Subscribers, spare.Publishers, spare.Subscribers, a.Advertised()))
}

// Advertised returns the nodes that a cluster has told of.
func (a *Access) Advertised() []string { return optional.OrZero(a.Prepared).Facts.Nodes }

// StreamName names a stream for the user, as the clients do. At an end of a path it is the name that the user has given, because
// there a driver may have made a whole route of it.
func (a *Access) StreamName(stream int) string {
	if onPath := a.Far != nil || a.Tag != nil; a.Prepared != nil && !onPath {
		return a.Prepared.Streams[stream]
	}
	return a.Scopes[stream].Stream
}

// At returns the access to one node alone.
func (a *Access) At(node string) *Access {
	one := *a
	one.Addr, one.Nodes = node, nil
	return &one
}

// Scopes travel in parts, because the text of a wire.Scope cannot hold another system's topic, such as plant/hall.
type Scopes []wire.Scope

// MarshalJSON writes [tenant, namespace, stream] for each scope.
func (scopes Scopes) MarshalJSON() ([]byte, error) {
	var parts [][3]string
	for _, s := range scopes {
		parts = append(parts, [3]string{s.Tenant, s.Namespace, s.Stream})
	}
	return json.Marshal(parts)
}

// UnmarshalJSON reads what MarshalJSON writes.
func (scopes *Scopes) UnmarshalJSON(data []byte) error {
	var parts [][3]string
	err := json.Unmarshal(data, &parts)
	*scopes = nil
	for _, p := range parts {
		*scopes = append(*scopes, wire.Scope{Tenant: p[0], Namespace: p[1], Stream: p[2]})
	}
	return err
}

// Commands without an argument.
const (
	WordWarmup   = "warmup"   // publish the warm-up
	WordMeasure  = "measure"  // publish the messages to measure
	WordEnd      = "end"      // stop publishing
	WordCounters = "counters" // report the broker's counters
	WordFreeze   = "freeze"   // end CPU accounting and profiles; implied by stop
	WordSurvey   = "survey"   // before mark: a rank prepares to sample its machine, and its clients name their connections
)

// Commands with a numeric argument, which follows after a space.
const (
	// WordMark ends the warm-up and starts counting. The argument is the start time of the
	// measurement, which is identical for all roles.
	WordMark = "mark"
	// WordReserve locks the machine against other measurements. The argument is 1 if no other
	// instance of this program runs on the machine.
	WordReserve = "reserve"
	// WordRestart kills a third-party server and starts it again. The argument is the time between the two, in nanoseconds.
	WordRestart = "restart"
	// WordStop shuts the role down and makes it print its result. The argument is the timeout in
	// milliseconds.
	WordStop = "stop"
)

// WordPass hands a report of the subscribers to the publishers. Its argument is a []Position in JSON. It has no answer.
const WordPass = "pass"

// Position tells how far the slowest subscriber has come in one lane. A lane carries the messages of one publisher to one
// stream. Lanes are numbered by publisher, and then in the order of Case.StreamsOf.
type Position struct {
	Lane     int           `json:"l"`
	Phase    stamped.Phase `json:"p"`
	Messages uint64        `json:"n"` // of that phase, received or skipped
	// Received counts the deliveries of all lanes and phases. It is 0 without Access.ReportDeliveries.
	Received int64 `json:"r,omitempty"`
	// Gap says that some subscriber has missed a message. It is set only with runplan.SafeBacklog.UntilDrop.
	Gap bool `json:"gap,omitempty"`
	// Lone marks the report for which the publisher of a lone message waits. It comes by itself, and has no Received.
	Lone bool `json:"lone,omitempty"`
}

// Line is one line of a role's output. Exactly one field is set.
type Line struct {
	Ready    *ReadyLine  `json:"ready,omitempty"`
	Progress *Progress   `json:"progress,omitempty"`
	Passed   []Position  `json:"passed,omitempty"` // the subscribers' report under a saturating load
	Done     *DoneLine   `json:"done,omitempty"`   // the answer to a command
	Series   *SeriesLine `json:"series,omitempty"`
	Result   *Result     `json:"result,omitempty"`
	Error    *ErrorLine  `json:"error,omitempty"`  // why the role cannot start or continue
	Signal   string      `json:"signal,omitempty"` // a termination signal that the role received; the runner reacts to it
	Exit     string      `json:"exit,omitempty"`   // exit status of a role on another machine

	News json.RawMessage `json:"news,omitempty"` // a News, which the runner only passes on
}

// ReadyLine reports that the role has started and accepts commands.
type ReadyLine struct {
	Addr   string `json:"addr,omitempty"`   // address that clients dial; has no port if Listen is set
	Listen string `json:"listen,omitempty"` // host on which the server behind a simulated TCP link must listen

	ServerPID int       `json:"server_pid,omitempty"` // of the broker or the third-party server, on the role's machine
	Prepared  *Prepared `json:"prepared,omitempty"`   // set by the role that starts a third-party server
}

// DoneLine reports that the command Word has ended.
type DoneLine struct {
	Word      string         `json:"word"`
	Error     string         `json:"error,omitempty"`
	Code      finding.Code   `json:"code,omitzero"`       // of Error, if it has one
	Published *Published     `json:"published,omitempty"` // answers warmup and measure
	Counters  *ServerCounts  `json:"counters,omitempty"`
	Windows   []Window       `json:"windows,omitempty"`
	Routes    []meters.Route `json:"routes,omitempty"` // the clients' answer to survey
}

// ErrorLine holds an error and advice for the user, which may be empty.
type ErrorLine struct {
	Code finding.Code `json:"code,omitzero"`
	Text string       `json:"text"`
	Hint string       `json:"hint"`
}

// Published counts the messages that the publishers of one process handed to the client during the
// warm-up or the measurement, excluding refused messages.
type Published struct {
	Counts     []int64 `json:"counts"`      // by stream, summed over the publishers
	StreamsUse []int   `json:"streams_use"` // per connection, the number of QUIC streams used
	// Continues says that the warm-up has a further part, for which the trial must ask again once the subscribers have caught up.
	Continues bool `json:"continues,omitempty"`
	Cuts      Cuts `json:"cuts,omitzero"` // until the end of the phase
}

// PerStream returns Counts with an element for each stream, even if nothing was published.
func (p *Published) PerStream(streams int) []int64 {
	counts := make([]int64, streams)
	copy(counts, p.Counts)
	return counts
}

// Progress is a snapshot of a role's progress. It is cheap enough to send every few milliseconds.
type Progress struct {
	Published      int64                `json:"published,omitempty"` // messages since the mark
	PublishedBytes int64                `json:"published_bytes,omitempty"`
	PeakLead       int64                `json:"peak_lead,omitempty"`        // the most bytes that a saturating load was ahead
	Taken          int64                `json:"taken,omitempty"`            // with a backlog: the messages of TakenBytes
	TakenBytes     int64                `json:"taken_bytes,omitempty"`      // with a backlog: of the publishes that have succeeded
	AllSucceededAt int64                `json:"all_succeeded_at,omitempty"` // with a fault: the latest success of the publisher that has waited longest
	Completed      SubscriberProgress   `json:"completed,omitzero"`         // without subscribers: the publishes that have succeeded
	Arrived        int64                `json:"arrived,omitempty"`          // of the crowd: idle clients that have subscribed or failed
	Warm           bool                 `json:"warm,omitempty"`             // see runplan.Sizes.WatchLatency
	Windows        []Window             `json:"windows,omitempty"`          // see runplan.Sizes.WatchWindows
	Subs           []SubscriberProgress `json:"-"`
	Replies        []SubscriberProgress `json:"replies,omitempty"` // of the publishers: what has come back from each of Subs
	Failed         map[int]measure.Seqs `json:"failed,omitempty"`  // with a fault: what was refused or is in doubt, by stream
	Cuts           Cuts                 `json:"cuts,omitzero"`
	At             int64                `json:"at,omitempty"`            // in a run that outlasts outages: when it was taken
	Beats          measure.Beats        `json:"beats,omitzero"`          // likewise: of the messages that end at this side
	LoginRefused   string               `json:"login_refused,omitempty"` // the error of driver.Logins
	Intruded       string               `json:"intruded,omitempty"`      // see Access.Exclusive: a stream on which somebody else has published

	// Between processes, Subs travels as its length and the elements that have changed, by index.
	Subscribers int                        `json:"subscribers,omitempty"`
	Changed     map[int]SubscriberProgress `json:"changed,omitempty"`
}

// Apply updates p with a report from another process.
func (p *Progress) Apply(report Progress) {
	subs := p.Subs
	if len(subs) < report.Subscribers {
		subs = make([]SubscriberProgress, report.Subscribers)
	}
	for i, s := range report.Changed {
		if i >= 0 && i < len(subs) {
			subs[i] = s
		}
	}
	*p = report
	p.Subs, p.Changed = subs, nil
}

// SubscriberProgress is the progress of one subscription.
type SubscriberProgress struct {
	Warmup   int64 `json:"warmup"`   // warm-up messages received
	Measured int64 `json:"measured"` // messages since the mark, without duplicates
	Bytes    int64 `json:"bytes"`
	Passed   int64 `json:"passed"`            // messages since the mark that were received or skipped
	Latency  int64 `json:"latency,omitempty"` // mean of the messages of Measured, in ns; only for display
	// WarmupLatencies is the sum over the messages of Warmup, in ns.
	WarmupLatencies int64 `json:"warmup_latencies,omitempty"`
	// AllPartitionsAt is, in a case with a fault, the latest delivery of the partition that has waited longest.
	AllPartitionsAt int64 `json:"all_partitions_at,omitempty"`
	// Skipped is, in a case with a fault, what has been overtaken, if the server may still send it.
	Skipped measure.Seqs `json:"skipped,omitempty"`
	// Heads is set only in reports to another process, which needs it if the subscribers' process dies.
	Heads []measure.Received `json:"heads,omitempty"`
	// Dropped counts messages that the client's own queue dropped since the mark. Before the mark, it counts from the start.
	Dropped int64  `json:"dropped,omitempty"`
	Err     string `json:"err,omitempty"`
	// ErrCode is the finding that Err stands for, if the driver knows it.
	ErrCode finding.Code `json:"err_code,omitzero"`
}

// Prepared is the outcome of runningServer.prepare, which the other processes of the trial need.
type Prepared struct {
	TrialID string        `json:"trial_id"` // see driver.Server
	Streams []string      `json:"streams"`  // replace the names of access.Scopes
	Facts   driver.Facts  `json:"facts"`
	Profile Profiled      `json:"profile"`
	Set     serverset.Set `json:"set,omitzero"` // on the machine of the process that has prepared the server

	StreamsNamed bool   `json:"streams_named,omitempty"` // see driver.Server
	ReplyPrefix  string `json:"reply_prefix,omitempty"`  // likewise

	Env       []string `json:"env,omitempty"`        // describes a server that the trial has started, for the command of --fault
	StillLeft []string `json:"still_left,omitempty"` // warnings about the remains of earlier runs
	Spared    []string `json:"spared,omitempty"`     // those of them that must stay

	InUse *InUse `json:"in_use,omitempty"` // nil if the bench has started the server
}

// InUse holds the fields of a driver.Server that matter only on a server in use.
type InUse struct {
	Tags  remains.Tags     `json:"tags"` // for IsOwnPayload
	Own   []remains.Object `json:"own"`
	Admin string           `json:"admin,omitempty"`
	PID   int              `json:"-"` // means nothing on another machine

	AllowUnchecked bool `json:"allow_unchecked,omitempty"`

	Baseline driver.Baseline `json:"baseline"`
}

// Profiled says how the CPU profile of a server can be taken.
type Profiled = runplan.Profiled

// ProfileDoc tells a process which profiles to take, and in which directory to leave the files. The
// trial creates the directory, reads the files when all processes have ended, and then removes it.
type ProfileDoc struct {
	Profiles runplan.Profiles `json:"profiles"`
	Dir      string           `json:"dir"`
}
