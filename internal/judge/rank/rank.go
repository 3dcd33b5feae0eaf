// Package rank puts servers in order from the records of matrix rank. It only reads what was stored, so the command that
// measures and the analysis find the same. Package ranks prints the result.
// docs/how-it-works/ranking.md gives the reasons for its rules.
package rank

import (
	"cmp"
	"slices"
	"strings"

	"felix/internal/judge/causes"
	"felix/internal/judge/compare"
	"felix/internal/judge/evidence"
	"felix/internal/judge/gate"
	"felix/internal/judge/proviso"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/enum"
)

// Ranking is the order of several servers in one case. It implements gate.Result.
type Ranking struct {
	Metric runrecord.Metric `json:"metric"`
	// Objective is the limit that each server keeps up to its capacity, in a ranking by capacity.
	Objective string `json:"objective,omitempty"`
	// Set is that of gate.Experiment. If there is one, each of Servers is a combination of its levels.
	Set []string `json:"set,omitempty"`
	// Rounds counts those that every server with a rank has run, without the warm-up. A level that was placed early has fewer. It
	// is 0 in a ranking by capacity.
	Rounds  int      `json:"rounds"`
	Servers []Server `json:"servers"` // the best first
	// Pairs compares every two servers with a rank.
	Pairs []Pair `json:"pairs"`

	Within *Within `json:"within,omitempty"`

	// Conditions has a sentence for each way in which the servers were not run alike, and for settings that the load leaves idle.
	Conditions []string `json:"conditions,omitempty"`

	Unequal []Inequality `json:"unequal,omitempty"`
	Trials  int          `json:"trials"`            // of all servers, with the warm-up
	Noisy   int          `json:"noisy"`             // those among them in which other programs used the machine
	Problem string       `json:"problem,omitempty"` // why the records cannot be ranked at all

	// Settled says that measuring may end. Until then, more rounds could change the ranks.
	Settled bool `json:"-"`

	Spec verdict.Spec   `json:"-"` // the rules, with their defaults
	Case runrecord.Case `json:"-"`
}

// Server is one row of a Ranking.
type Server struct {
	Name string `json:"name"`
	// Rank is 1 more than the number of servers before it that do not share it. Those that are not Ranked share the last one,
	// except that a server which is Unmeasured has 0.
	Rank int `json:"rank"`
	// Provisional says that the rank is shared only because there are too few trials to show any difference.
	Provisional bool     `json:"provisional,omitempty"`
	Standing    Standing `json:"standing"`
	Reason      string   `json:"reason,omitempty"`  // what the session has stored on why it is not Ranked
	Faults      *Spoilt  `json:"faults,omitempty"`  // the trials that blame it
	Missing     float64  `json:"missing,omitempty"` // the share of its messages that the main figure leaves out
	Counted     int      `json:"counted"`           // the trials that give the figures

	Main   Figure `json:"main"`
	Tail   Figure `json:"tail"`
	CPU    Figure `json:"cpu"`
	Memory Figure `json:"memory"`
	// Rate is that of the publishers, if they wait for each message and Main is a time.
	Rate *Figure `json:"rate,omitempty"`

	Ratio compare.Cell `json:"-"` // of Main to that of the first server, as in their Pair

	Threads string `json:"threads,omitempty"` // see unvaried.Side.ThreadsText

	Provisos   proviso.Set    `json:"provisos,omitzero"` // of the trials that give the figures
	Bottleneck *causes.Common `json:"bottleneck,omitempty"`

	Anomalies []Anomaly          `json:"anomalies"` // of the kinds that were looked for
	Promise   *runrecord.Promise `json:"promise"`
	Changed   []string           `json:"changed,omitempty"` // see runrecord.Config
	Limits    []HeldLimit        `json:"limits,omitempty"`
	SetAside  *Spoilt            `json:"set_aside,omitempty"` // the trials that give no figure and do not blame it
	Warnings  string             `json:"warnings,omitempty"`

	Arm    *gate.Arm       `json:"-"`
	System workload.System `json:"-"`

	trials  []*runrecord.Record // all of them
	counted []*runrecord.Record // those that give the figures
	faulty  []*runrecord.Record // those that blame it
}

// Spoilt counts some of a server's trials that are not valid.
type Spoilt struct {
	Causes []finding.Cause `json:"causes"`
	Trials int             `json:"trials"`
	Of     int             `json:"of"`
	First  string          `json:"first"` // the reason of the first
	// Excused says that the server fell behind, but only in the warm-up or on a noisy machine.
	Excused bool `json:"excused,omitempty"`
}

// spoilt returns nil if there are no such trials.
func (s *Server) spoilt(trials []*runrecord.Record) *Spoilt {
	if len(trials) == 0 {
		return nil
	}
	count := &Spoilt{Trials: len(trials), Of: len(s.trials)}
	_, count.First = trials[0].Why()
	for _, t := range trials {
		if cause, _ := t.Why(); !slices.Contains(count.Causes, cause) {
			count.Causes = append(count.Causes, cause)
		}
	}
	return count
}

// Standing says whether a server is ranked by its figure, or else why it comes last. Servers are listed in this order.
type Standing uint8

const (
	Ranked     Standing = iota
	Dropping            // its guarantee lets it drop messages, and it drops too many for the latency of the rest to count
	NoCapacity          // it keeps the limit at no rate
	Overloaded          // it does not carry the load
	Faulty              // it has any other fault
	Unmeasured          // it has too few valid trials, and nothing shows that it is to blame
)

var standingTexts = enum.Names[Standing]{"ranked", "drops messages", "no capacity", "overloaded", "faulty", "not measured"}

func (s Standing) String() string { return standingTexts.Name(s) }

// MarshalText implements encoding.TextMarshaler.
func (s Standing) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// Of ranks the arms of x by the rules in x.Spec. records are those of the session so far, with the warm-up.
func Of(x *gate.Experiment, records []*runrecord.Record) *Ranking {
	r := &Ranking{Set: x.Set, Servers: make([]Server, len(x.Arms))}
	records = x.Counted(records)
	for i := range x.Arms {
		r.Servers[i] = newServer(&x.Arms[i], records)
	}
	if len(records) > 0 {
		r.Case = records[0].Case
	}
	r.Trials, r.Noisy = len(records), len(where(records, func(t *runrecord.Record) bool { return t.Host.Noisy() }))
	r.Unequal = unequalPromises(r.Servers)

	var err error
	switch r.Spec, err = x.Spec.Resolve(); {
	case err != nil:
	case x.ByCapacity:
		r.byCapacity()
	default:
		err = r.byRounds()
	}
	if err != nil {
		r.Problem, r.Servers, r.Settled = err.Error(), nil, true
	}
	r.Conditions = append(x.MutedSettings(), unequalConditions(r.Servers)...)
	for i := range r.Servers {
		r.Servers[i].Threads = r.Servers[i].side().ThreadsText()
	}
	r.pursue(x.Within)
	return r
}

// OfLevels reports whether the ranking is about the settings of one server.
func (r *Ranking) OfLevels() bool { return len(r.Set) > 0 }

// VariedFactors returns those of Set that have several levels.
func (r *Ranking) VariedFactors() (factors []string) {
	for _, set := range r.Set {
		if factor, levels, _ := strings.Cut(set, "="); strings.Contains(levels, ",") {
			factors = append(factors, factor)
		}
	}
	return factors
}

// Level returns the level that the server has of one of VariedFactors.
func (s *Server) Level(factor string) string {
	for _, setting := range s.Arm.Set {
		if level, ok := strings.CutPrefix(setting, factor+"="); ok {
			return level
		}
	}
	return ""
}

func newServer(arm *gate.Arm, records []*runrecord.Record) Server {
	s := Server{Name: arm.Name, Arm: arm, Ratio: compare.Unknown(compare.Pairs)}
	s.trials = where(records, func(t *runrecord.Record) bool { return t.Arm != nil && *t.Arm == arm.Name })
	for _, t := range s.trials {
		s.System, s.Promise = t.Case.System, cmp.Or(s.Promise, t.Promise)
	}
	if t := s.described(); t != nil {
		s.Changed = t.Config.Changed
	}
	return s
}

// sort puts the servers in the order of their standings, and then of their figures.
func (r *Ranking) sort() {
	figures := map[string]float64{}
	for i := range r.Servers {
		s := &r.Servers[i]
		figures[s.Name] = badness(r.Metric, float64(s.Main.Median)) + r.driftSince(s)
	}
	slices.SortStableFunc(r.Servers, func(a, b Server) int {
		return cmp.Or(cmp.Compare(a.Standing, b.Standing), cmp.Compare(figures[a.Name], figures[b.Name]))
	})
}

// Ranked returns the servers that are Ranked, once they are sorted.
func (r *Ranking) Ranked() []Server {
	if end := slices.IndexFunc(r.Servers, func(s Server) bool { return s.Standing != Ranked }); end >= 0 {
		return r.Servers[:end]
	}
	return r.Servers
}

// assignRanks begins a new rank only where every server before is shown to be better than every server from there on. So
// two servers that cannot be told apart never get different ranks, even if that joins two others that can.
func (r *Ranking) assignRanks() {
	ranked := r.Ranked()
	for _, p := range r.Pairs {
		if p.first == 0 {
			ranked[p.second].Ratio = p.Cell
		}
	}
	if len(ranked) > 0 {
		ranked[0].Ratio.Ratio = 1
	}
	rank := 0
	for i := range ranked {
		joined := func(p Pair) bool { return p.first < i && p.second >= i && !p.IsApart() }
		if !slices.ContainsFunc(r.Pairs, joined) {
			rank = i + 1
		}
		ranked[i].Rank = rank
	}
	for i := range r.Servers {
		s := &r.Servers[i]
		if s.Standing != Ranked && s.Standing != Unmeasured {
			s.Rank = len(ranked) + 1
		}
		s.Provisional = slices.ContainsFunc(r.Pairs, func(p Pair) bool { return p.Outcome == verdict.CannotJudge && ranked[p.first].Rank == s.Rank })
	}
}

// IsOut reports whether the server has shown its faults often enough that its further trials may be skipped.
func (r *Ranking) IsOut(server string) bool {
	const enough = 2 // the first makes it last, and the second shows that it was no accident
	return slices.ContainsFunc(r.Servers, func(s Server) bool { return s.Name == server && len(s.faulty) >= enough })
}

// ExitCode returns the code of a command that measures: 1 if a server is faulty, overloaded or not measured, or if the trials
// are too few, and otherwise 3 if a server breaks a limit.
func (r *Ranking) ExitCode() int {
	return evidence.ExitCode(evidence.Measuring, r.weight(), r.answer())
}

// Why implements gate.Result. Package ranks words the reasons.
func (r *Ranking) Why() (verdict.Outcome, []string) {
	return evidence.Decide(r.weight(), r.answer()), nil
}

// Evidence returns nothing: those faults are counted for a base and a head.
func (r *Ranking) Evidence() verdict.Faults { return nil }

func (r *Ranking) weight() evidence.Weight {
	if slices.ContainsFunc(r.Servers, func(s Server) bool { return s.Standing == Faulty || s.Standing == Overloaded }) {
		return evidence.Guilty
	}
	return evidence.Clear
}

func (r *Ranking) answer() evidence.Outcome {
	hasLimit := func(answer evidence.Outcome) bool {
		return slices.ContainsFunc(r.Servers, func(s Server) bool {
			return slices.ContainsFunc(s.Limits, func(l HeldLimit) bool { return l.Answer == answer })
		})
	}
	lacksFigure := func(s Server) bool { return s.Provisional || s.Standing == Unmeasured || s.Standing == NoCapacity }
	switch {
	case len(r.Servers) == 0 || slices.ContainsFunc(r.Servers, lacksFigure) || r.Within.IsMissed():
		return evidence.CannotJudge
	case hasLimit(evidence.Fail):
		return evidence.Fail
	case hasLimit(evidence.CannotJudge):
		return evidence.CannotJudge
	}
	return evidence.Pass
}

// NamesOf returns the names of the servers that match.
func NamesOf(servers []Server, matches func(*Server) bool) (names []string) {
	for i := range servers {
		if matches(&servers[i]) {
			names = append(names, servers[i].Name)
		}
	}
	return names
}

func where(records []*runrecord.Record, matches func(*runrecord.Record) bool) []*runrecord.Record {
	return slices.DeleteFunc(slices.Clone(records), func(r *runrecord.Record) bool { return !matches(r) })
}
