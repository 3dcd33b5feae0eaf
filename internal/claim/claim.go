// Package claim makes the benchmark results in the documentation verifiable. A claim is a JSON file that holds one measured
// figure, the raw values behind the figure and the conditions of the measurement. Documents quote claims by name, and the
// command "matrix reproduce" measures a claim again.
package claim

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"felix/internal/cells"
	"felix/internal/runrecord"
	"felix/internal/stat"
	"felix/internal/workload"
)

// Schema is the format version of the claims that this code writes.
const Schema = "felix.claim/1"

// Claim is one measured figure. Usually the figure is the ratio of two sides, head and base (for example, a new and an old
// build), measured in pairs: one trial (benchmark run) of each side. If Base is nil, the figure is the median of head.
type Claim struct {
	Schema string           `json:"schema"`
	Metric runrecord.Metric `json:"metric"`
	Unit   string           `json:"unit"` // unit of Side.Median and Side.Values

	N        int       `json:"n"`        // number of pairs, or of trials if there is no base
	Ratio    *float64  `json:"ratio"`    // Hodges-Lehmann estimate of head / base; null without a base
	Interval []float64 `json:"interval"` // 95 % confidence interval of the ratio or median; null if N is too small

	// Unequal describes how the delivery guarantees of the two sides differ. It is empty if the guarantees match.
	Unequal string `json:"unequal,omitempty"`

	Head Side  `json:"head"`
	Base *Side `json:"base"` // null if nothing was compared

	Host       runrecord.Host `json:"host"`
	MeasuredAt time.Time      `json:"measured_at"`
	Session    string         `json:"session"` // directory of the trial records, relative to the claim's directory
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

// Parse decodes a claim. It rejects unknown fields, and figures that do not follow from the values of the trials.
func Parse(text []byte) (*Claim, error) {
	// Check the schema first, because other schemas may have other fields. Unlike Decoder, Unmarshal also rejects trailing data.
	var version struct {
		Schema string `json:"schema"`
	}
	if err := json.Unmarshal(text, &version); err != nil {
		return nil, err
	}
	if version.Schema != Schema {
		return nil, fmt.Errorf("schema %q: this build reads %q", version.Schema, Schema)
	}
	var c Claim
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&c); err != nil {
		return nil, err
	}
	return &c, c.check()
}

// check validates the claim by recomputing its figures from the raw values.
func (c *Claim) check() error {
	if !slices.Contains(runrecord.Metrics(), c.Metric) {
		return fmt.Errorf("metric %q: want one of %v", c.Metric, runrecord.Metrics())
	}
	if err := c.Head.check(); err != nil {
		return fmt.Errorf("head: %w", err)
	}
	computed := *c
	if c.Base != nil {
		if err := c.Base.check(); err != nil {
			return fmt.Errorf("base: %w", err)
		}
		if len(c.Base.Values) != len(c.Head.Values) {
			return fmt.Errorf("%d values of head and %d of base: want pairs", len(c.Head.Values), len(c.Base.Values))
		}
		base := *c.Base // a copy, because compute changes it
		computed.Base = &base
	}
	computed.compute()
	if !c.hasFiguresOf(&computed) {
		return fmt.Errorf("the figure does not follow from the values of the trials: got %s, want %s",
			c.Figure(), computed.Figure())
	}
	return nil
}

// check verifies that the side has one positive, finite value per trial.
func (s *Side) check() error {
	if len(s.Values) == 0 || len(s.Values) != len(s.Runs) {
		return fmt.Errorf("%d values of %d runs: want one of each run", len(s.Values), len(s.Runs))
	}
	for _, v := range s.Values {
		if !(v > 0 && v <= math.MaxFloat64) {
			return fmt.Errorf("value %v: want more than 0", v)
		}
	}
	return nil
}

// compute sets Unit, N, Ratio, Interval and the medians of both sides from the values of the trials.
func (c *Claim) compute() {
	c.Unit = c.Metric.Unit()
	c.N = len(c.Head.Values)
	c.Ratio, c.Interval = nil, nil
	var interval stat.Interval
	var hasInterval bool // false if there are too few values
	if c.Base == nil {
		c.Head.Median, interval, hasInterval = stat.MedianInterval(c.Head.Values, cells.Confidence)
	} else {
		c.Head.Median, c.Base.Median = stat.Median(c.Head.Values), stat.Median(c.Base.Values)
		var ratio float64
		ratio, interval, hasInterval = stat.PairedRatio(c.logRatios(), cells.Confidence)
		if !math.IsNaN(ratio) {
			c.Ratio = &ratio
		}
	}
	if hasInterval {
		c.Interval = []float64{interval.Low, interval.High}
	}
}

// logRatios returns log(head / base) for each pair.
func (c *Claim) logRatios() []float64 {
	logs := make([]float64, len(c.Head.Values))
	for i, v := range c.Head.Values {
		logs[i] = math.Log(v) - math.Log(c.Base.Values[i])
	}
	return logs
}

// hasFiguresOf reports whether c and other have equal figures, allowing for rounding differences between processors.
func (c *Claim) hasFiguresOf(other *Claim) bool {
	const relativeTolerance = 1e-9
	equal := func(a, b float64) bool { return math.Abs(a-b) <= relativeTolerance*math.Abs(b) }
	switch {
	case c.Unit != other.Unit || c.N != other.N:
		return false
	case !slices.EqualFunc(c.Interval, other.Interval, equal):
		return false
	case (c.Ratio == nil) != (other.Ratio == nil):
		return false
	case c.Ratio != nil && !equal(*c.Ratio, *other.Ratio):
		return false
	}
	return equal(c.Head.Median, other.Head.Median) && (c.Base == nil || equal(c.Base.Median, other.Base.Median))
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

// Figure returns the figure as documents quote it: "0.996 [0.962, 1.042] n=12", or "115 us n=1".
func (c *Claim) Figure() string {
	var text string
	var format func(float64) string
	if c.Ratio != nil {
		format = cells.Ratio
		text = format(*c.Ratio)
	} else {
		unit := cells.UnitOf(c.Unit, c.Head.Median)
		format = unit.Number
		text = format(c.Head.Median) + " " + unit.Name
	}
	if len(c.Interval) == 2 {
		text += fmt.Sprintf(" [%s, %s]", format(c.Interval[0]), format(c.Interval[1]))
	}
	return fmt.Sprintf("%s n=%d", text, c.N)
}

// String describes the workload and the result: "payload=256 ...: p50 head / base 0.95 [0.91, 0.99] n=12, 110 us / 116 us".
func (c *Claim) String() string {
	headCase := runrecord.Case{Case: c.Head.Case}
	text := c.Head.Case.Key() + ": " + headCase.Label(c.Metric)
	if c.Base == nil {
		return text + " " + c.Figure()
	}
	return fmt.Sprintf("%s %s / %s %s, %s", text, c.Head.Name, c.Base.Name, c.Figure(), strings.Join(c.Medians(), " / ")) +
		runrecord.UnequalWarning(c.Unequal)
}

// Medians formats the median of head and, if the claim has a base, the median of base, in a common unit.
func (c *Claim) Medians() []string {
	medians := []float64{c.Head.Median}
	if c.Base != nil {
		medians = append(medians, c.Base.Median)
	}
	unit := cells.UnitOf(c.Unit, slices.Max(medians))
	var texts []string
	for _, v := range medians {
		texts = append(texts, unit.Number(v)+" "+unit.Name)
	}
	return texts
}

// SessionDir returns the directory of the trial records, given the path of the claim file.
func (c *Claim) SessionDir(file string) string {
	return filepath.Join(filepath.Dir(file), filepath.FromSlash(c.Session))
}

// Name returns the name under which documents quote a claim file: "relay-4k" for "claims/relay-4k.json".
func Name(file string) string { return strings.TrimSuffix(filepath.Base(file), ".json") }
