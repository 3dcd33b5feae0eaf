package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/judge/compare"
	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/judge/unvaried"
	"felix/internal/plan/casekey"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// UnitOfRatios is that of a ratio to the base.
const UnitOfRatios = "x base"

// placement is the factor that gives each role its processors. The same grid gets other ones on a larger machine.
const placement = "cpus"

// Beside is a case that one session has measured in both arms. The machine cancels out of the ratio of a commit to the base that was
// measured beside it, so sessions with a common base can be compared whenever they ran.
type Beside struct {
	ID         string // equal in the sessions whose base has run this case, on any machine
	Session    *store.Session
	Base, Head Arm
}

// Arm is one side of a Beside.
type Arm struct {
	*bycase.MeasuredCase
	Server Server
}

// HasOneBase reports whether an experiment has one head beside one base.
func HasOneBase(x *gate.Experiment) bool { return len(x.Arms) == 2 && x.Kind != gate.KindRank }

// CasesBeside returns the cases that both arms of a session have. The experiment must fit.
func CasesBeside(s *store.Session, x *gate.Experiment, cells []bycase.MeasuredCase) (cases []Beside) {
	id := func(c *bycase.MeasuredCase, without ...string) string {
		return fmt.Sprintf("%q %q %q", c.Kind, casekey.ParseKey(c.Key).Without(without...), c.Perturbed)
	}
	bases, variants := map[string]*bycase.MeasuredCase{}, map[string]int{}
	for i := range cells {
		if c := &cells[i]; c.Arm == x.Arms[0].Name && bases[id(c, x.ArmFactors...)] == nil {
			bases[id(c, x.ArmFactors...)] = c
			variants[id(c, placement)]++
		}
	}
	for i := range cells {
		head := &cells[i]
		base := bases[id(head, x.ArmFactors...)]
		if head.Arm != x.Arms[1].Name || base == nil {
			continue
		}
		c := Beside{ID: id(base, placement), Session: s, Base: Arm{base, serverOf(s, x, 0, base)}, Head: Arm{head, serverOf(s, x, 1, head)}}
		if variants[c.ID] > 1 { // the grid compares placements
			c.ID = id(base)
		}
		cases = append(cases, c)
	}
	return cases
}

// Machine is equal for cases that ran on the same processors of the same machine, if they are given the same hosts.
func (c *Beside) Machine(hosts runrecord.HostSet) string {
	return hosts.Key(cmp.Or(c.Base.Host, c.Head.Host)).String() + " " + casekey.ParseKey(c.Base.Key).Level(placement)
}

// Ratio returns head/base in a metric.
func (c *Beside) Ratio(m runrecord.Metric) compare.Sample {
	var pairs pairing.Values
	if c.Base.Obstacles(unvaried.OtherOrigin, c.Head.MeasuredCase, m) == 0 {
		pairs = bycase.PairsOf(c.Base.MeasuredCase, c.Head.MeasuredCase, m)
	}
	return pairs.Sample(compare.Pairs)
}

// Figure returns Ratio in place of a median. Its N counts pairs. With joints, it is the ratio to the base from which they lead to
// that of c, and a joint that lacks the metric counts as no change.
func (c *Beside) Figure(m runrecord.Metric, joints ...Link) bycase.Figure {
	e := c.Ratio(m).ByItself()
	f := bycase.Figure{
		Metric: m, N: e.Pairs, Median: e.Ratio, Low: e.Low, High: e.High, Coverage: e.Coverage, Worst: math.NaN(), Spread: math.NaN(),
		Reported: e.Pairs > 0 && c.Head.Figure(m).Reported,
		Obscured: c.Base.Figure(m).Obscured || c.Head.Figure(m).Obscured || c.Base.Obstacles(unvaried.OtherMeasuring, c.Head.MeasuredCase, m) != 0,
	}
	if f.N < 2 {
		f.Low, f.High = math.NaN(), math.NaN()
	}
	for _, l := range joints {
		if joint := l.Ratio(m); joint.Pairs > 0 {
			by := math.Pow(joint.Ratio, l.Sign())
			f.Median, f.Low, f.High = by*f.Median, by*f.Low, by*f.High
		}
	}
	return f
}

// Link is a case that leads from its base to its head, or back.
type Link struct {
	*Beside
	Back bool
}

// Sign is the factor with which the logarithm of the link's ratio counts.
func (l Link) Sign() float64 {
	if l.Back {
		return -1
	}
	return 1
}

func (l Link) ends() (from, to Server) {
	if l.Back {
		return l.Head.Server, l.Base.Server
	}
	return l.Base.Server, l.Head.Server
}

// JoinBases returns the fewest links among the cases that lead from one server to another. It needs none if they are the same.
// Of several sessions with the same two servers it takes the first that has enough pairs.
func JoinBases(from, to Server, cases []*Beside) (links []Link, ok bool) {
	type way struct {
		end   Server
		links []Link
	}
	ways, used := []way{{end: from}}, map[*Beside]bool{}
	for ; len(ways) > 0; ways = ways[1:] {
		w := ways[0]
		if w.end.Same(to) {
			return w.links, true
		}
		for _, c := range cases {
			for _, l := range []Link{{c, false}, {c, true}} {
				if start, end := l.ends(); !used[c] && start.Same(w.end) && c.Ratio(c.Head.Main.Metric).Enough {
					used[c] = true
					ways = append(ways, way{end, append(slices.Clip(w.links), l)})
				}
			}
		}
	}
	return nil, false
}
