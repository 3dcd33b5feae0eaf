package claim

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// Schema is the format version of the claims that this code writes.
const Schema = "felix.claim/1"

// Claim is one measured figure: the ratio of head to base. If Base is nil, the figure is the median
// of head.
type Claim struct {
	Schema string           `json:"schema"`
	Metric runrecord.Metric `json:"metric"`
	Unit   string           `json:"unit"` // unit of Side.Median and Side.Values

	N        int       `json:"n"`        // number of pairs, or of trials if there is no base
	Ratio    *float64  `json:"ratio"`    // Hodges-Lehmann estimate of head / base; null without a base
	Interval []float64 `json:"interval"` // of the ratio or median; null if N is too small
	// Sequential is set if the interval is that of a sequential test, which has ended the measuring. Any other is a 95 % interval.
	Sequential *Levels `json:"sequential,omitempty"`

	// Unequal describes how the delivery guarantees of the two sides differ. It is empty if the guarantees match.
	Unequal string `json:"unequal,omitempty"`

	Head Side  `json:"head"`
	Base *Side `json:"base"` // null if nothing was compared

	Host       runrecord.Host   `json:"host"`
	Method     runrecord.Method `json:"method,omitempty"`
	MeasuredAt time.Time        `json:"measured_at"`
	Session    string           `json:"session"` // directory of the trial records, relative to the claim's directory
}

// Levels are a sequential compare.Level, as a claim stores it.
type Levels struct {
	Within  float64 `json:"within"`
	Differs float64 `json:"differs"`
}

// Side holds the configuration and the results of head or base.
type Side struct {
	Name   string            `json:"name"`
	Case   workload.Case     `json:"case"`
	Sizes  workload.Sizes    `json:"sizes"`
	Env    map[string]string `json:"env"` // environment variables that change what is measured
	Build  runrecord.Build   `json:"build"`
	GSO    *bool             `json:"gso"` // whether the kernel split large sends into datagrams; null if unknown
	GRO    *bool             `json:"gro"` // whether the kernel coalesced received datagrams; null if unknown
	Median float64           `json:"median"`
	Values []float64         `json:"values"` // one value per trial, in pair order
	Runs   []string          `json:"runs"`   // Runs[i] is the ID of the trial that measured Values[i]
}

// Read reads a claim from a file.
func Read(file string) (*Claim, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	c, err := Parse(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return c, nil
}

// Parse decodes a claim. It rejects unknown fields, control characters, and figures that do not follow from the values
// of the trials.
func Parse(text []byte) (*Claim, error) {
	// Check the schema first, because other schemas may have other fields.
	if err := runrecord.CheckSchema(text, Schema); err != nil {
		return nil, err
	}
	if err := checkPrintable(text); err != nil {
		return nil, err
	}
	var c Claim
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&c); err != nil {
		return nil, err
	}
	return &c, c.check()
}

// Write writes the claim to a file.
func (c *Claim) Write(file string) error {
	text, err := c.Encode()
	if err != nil {
		return fmt.Errorf("write %s: %w", file, err)
	}
	return os.WriteFile(file, text, 0o644)
}

// Encode returns the claim as indented JSON.
func (c *Claim) Encode() ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	if err := e.Encode(c); err != nil {
		return nil, err
	}
	return b.Bytes(), nil
}

// SessionDir returns the directory of the trial records, given the path of the claim file.
func (c *Claim) SessionDir(file string) string {
	return filepath.Join(filepath.Dir(file), filepath.FromSlash(c.Session))
}

// Name returns the name under which documents quote a claim file: "relay-4k" for "claims/relay-4k.json".
func Name(file string) string { return strings.TrimSuffix(filepath.Base(file), ".json") }

// compute derives the figures of the claim from the raw values of its benchmark runs. It sets Unit,
// N, Ratio, Interval and the medians of both sides.
func (c *Claim) compute() {
	c.Unit = c.Metric.Unit()
	c.N = len(c.Head.Values)
	c.Ratio = nil
	c.Interval = nil
	if c.Base == nil {
		c.computeMedian()
	} else {
		c.store(c.comparison(1))
	}
}

func (c *Claim) computeMedian() {
	median, interval, hasInterval := stat.MedianInterval(c.Head.Values, stat.Confidence)
	c.Head.Median = median
	if hasInterval { // false if there are too few values
		c.Interval = []float64{interval.Low, interval.High}
	}
}

// comparison returns what the values of a claim with a base give, if those of base are multiplied by scale.
func (c *Claim) comparison(scale float64) compare.Cell {
	var pairs pairing.Values
	for i, head := range c.Head.Values {
		pairs.Add(pairing.Value{Figure: scale * c.Base.Values[i]}, pairing.Value{Figure: head})
	}
	s, levels := pairs.Sample(compare.Pairs), optional.OrZero(c.Sequential)
	s.HigherIsBetter = c.Metric.HigherIsBetter()
	return s.At(compare.Level{Within: levels.Within, Risk: levels.Differs})
}

// store sets the figures of a claim with a base.
func (c *Claim) store(e compare.Cell) {
	c.Base.Median, c.Head.Median, c.Ratio, c.Interval = e.Base, e.Head, optional.Number(e.Ratio), nil
	if e.Enough {
		c.Interval = []float64{e.Low, e.High}
	}
}

// Change returns the stored figures of a claim with a base.
func (c *Claim) Change() contrast.Change {
	change := contrast.By(*c.Ratio)
	if len(c.Interval) == 2 {
		change.Low, change.High = c.Interval[0], c.Interval[1]
	}
	change.Base, change.Head, change.Unit = c.Base.Median, c.Head.Median, c.Unit
	change.HigherIsBetter, change.Significant = c.Metric.HigherIsBetter(), change.ExcludesOne()
	return change
}

// UseTest gives a claim with a base the interval of the test that its session has made of the same figure. If the claim has other
// values than the test, as of trials that share a server process, it takes only the levels.
func (c *Claim) UseTest(tested compare.Cell) {
	if tested.Level.Within == 0 || !tested.Enough {
		return
	}
	c.Sequential = &Levels{tested.Level.Within, tested.Level.Risk}
	e := c.comparison(1)
	if e.Pairs == tested.Pairs && nearlyEqual(e.Ratio, tested.Ratio) {
		e.Low, e.High = min(e.Low, tested.Low), max(e.High, tested.High)
	}
	c.store(e)
}

// check validates the claim by recomputing its figures from the raw values.
func (c *Claim) check() error {
	if !slices.Contains(runrecord.Metrics(), c.Metric) {
		return fmt.Errorf("metric %q: want one of %v", c.Metric, runrecord.Metrics())
	}
	if err := c.Head.check(); err != nil {
		return fmt.Errorf("head: %w", err)
	}
	if c.Base != nil {
		if err := c.Base.check(); err != nil {
			return fmt.Errorf("base: %w", err)
		}
		headN, baseN := len(c.Head.Values), len(c.Base.Values)
		if headN != baseN {
			return fmt.Errorf("%d values of head and %d of base: want pairs", headN, baseN)
		}
	}
	if l := c.Sequential; l != nil && (c.Base == nil || min(l.Within, l.Differs) <= 0 || l.Within+l.Differs >= 1) {
		return errors.New("sequential: want a base, and two levels above 0 whose sum is below 1")
	}
	want := c.recomputed()
	if !c.hasFiguresOf(want) {
		return fmt.Errorf("the figure does not follow from the values of the trials: got %s, want %s",
			c.Figure(), want.Figure())
	}
	return nil
}

// check verifies that the side has one positive, finite value per run.
func (s *Side) check() error {
	if len(s.Values) == 0 || len(s.Values) != len(s.Runs) {
		return fmt.Errorf("%d values of %d runs: want one of each run", len(s.Values), len(s.Runs))
	}
	for _, v := range s.Values {
		if !stat.Positive(v) {
			return fmt.Errorf("value %v: want more than 0", v)
		}
	}
	return nil
}

// recomputed returns a copy of c with freshly computed figures, and leaves c unchanged.
func (c *Claim) recomputed() *Claim {
	fresh := *c
	if c.Base != nil {
		base := *c.Base
		fresh.Base = &base
	}
	fresh.compute()
	return &fresh
}

// hasFiguresOf reports whether c has the figures of want, which is a recomputed copy of c.
func (c *Claim) hasFiguresOf(want *Claim) bool {
	switch {
	case c.Unit != want.Unit || c.N != want.N:
		return false
	case !slices.EqualFunc(c.Interval, want.Interval, nearlyEqual) && !c.widens(want):
		return false
	case (c.Ratio == nil) != (want.Ratio == nil):
		return false
	case c.Ratio != nil && !nearlyEqual(*c.Ratio, *want.Ratio):
		return false
	case c.Base != nil && !nearlyEqual(c.Base.Median, want.Base.Median):
		return false
	}
	return nearlyEqual(c.Head.Median, want.Head.Median)
}

// widens reports whether c has a sequential interval that holds that of want. A gate widens one to a margin that it has not ruled out.
func (c *Claim) widens(want *Claim) bool {
	const rounding = 1 + 1e-9
	return c.Sequential != nil && len(c.Interval) == 2 && len(want.Interval) == 2 &&
		c.Interval[0] > 0 && c.Interval[0] <= want.Interval[0]*rounding && want.Interval[1] <= c.Interval[1]*rounding
}

// nearlyEqual compares two figures, allowing for rounding differences between processors.
func nearlyEqual(got, want float64) bool {
	const relativeTolerance = 1e-9
	return math.Abs(got-want) <= relativeTolerance*math.Abs(want)
}

// String describes the workload and the result. For example:
//
//	payload=256 ...: p50 head / base 0.95 [0.91, 0.99] n=12, 110 us / 116 us
func (c *Claim) String() string {
	headCase := runrecord.Case{Case: c.Head.Case}
	subject := c.Head.Case.Key() + ": " + headCase.Label(c.Metric)
	if c.Base == nil {
		return subject + " " + c.Figure()
	}
	sides := c.Head.Name + " / " + c.Base.Name
	medians := strings.Join(c.Medians(), " / ")
	warning := runrecord.UnequalWarning(c.Unequal)
	return fmt.Sprintf("%s %s %s, %s%s", subject, sides, c.Figure(), medians, warning)
}

// Figure returns the figure as documents quote it: "0.996 [0.962, 1.042] n=12", or "115 us n=1".
func (c *Claim) Figure() string {
	if c.Ratio != nil {
		return fmt.Sprintf("%s%s n=%d", phrase.Ratio(*c.Ratio), c.intervalSuffix(phrase.Ratio), c.N)
	}
	unit := phrase.UnitOf(c.Unit, c.Head.Median)
	median := unit.Number(c.Head.Median) + " " + unit.Name
	return fmt.Sprintf("%s%s n=%d", median, c.intervalSuffix(unit.Number), c.N)
}

// intervalSuffix returns the confidence interval as " [low, high]", or "" if the claim has none.
func (c *Claim) intervalSuffix(format func(float64) string) string {
	if len(c.Interval) != 2 {
		return ""
	}
	low, high := c.Interval[0], c.Interval[1]
	return fmt.Sprintf(" [%s, %s]", format(low), format(high))
}

// Medians formats the median of head and, if the claim has a base, the median of base, in a common unit.
func (c *Claim) Medians() []string {
	medians := []float64{c.Head.Median}
	if c.Base != nil {
		medians = append(medians, c.Base.Median)
	}
	unit := phrase.UnitOf(c.Unit, slices.Max(medians))
	return phrase.Each(medians, func(v float64) string { return unit.Number(v) + " " + unit.Name })
}
