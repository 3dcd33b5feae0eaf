// Package claim makes the benchmark results in the documentation verifiable. A claim is a JSON file
// that holds one measured figure, the raw values behind the figure and the conditions of the
// measurement. Documents quote claims by name, and the command "matrix reproduce" measures a claim
// again.
package claim

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"felix/internal/runrecord"
	"felix/internal/workload"
)

// Schema is the format version of the claims that this code writes.
const Schema = "felix.claim/1"

// Claim is one measured figure. Usually the figure is the ratio of two sides, head and base, such
// as a new and an old build. The sides are measured in pairs of benchmark runs, or trials, with one
// trial of each side per pair. If Base is nil, the figure is the median of head.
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

// Parse decodes a claim. It rejects unknown fields, and figures that do not follow from the values
// of the trials.
func Parse(text []byte) (*Claim, error) {
	// Check the schema first, because other schemas may have other fields.
	if err := checkSchema(text); err != nil {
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

// checkSchema verifies that text is a single JSON value with the supported Schema.
func checkSchema(text []byte) error {
	var header struct {
		Schema string `json:"schema"`
	}
	// Unlike a Decoder, Unmarshal also rejects trailing data.
	if err := json.Unmarshal(text, &header); err != nil {
		return err
	}
	if header.Schema != Schema {
		return fmt.Errorf("schema %q: this build reads %q", header.Schema, Schema)
	}
	return nil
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
