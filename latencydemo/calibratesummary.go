package main

import (
	"fmt"
	"io"
	"math"
	"strings"

	"felix/internal/cli"
	"felix/internal/host"
	"felix/internal/runrecord"
)

// print reports how accurately the benchmark measured a simulated broker with known behaviour. Each failed check gets a
// "NOT TRUSTED" line. Checks that passed are listed individually only with -v.
func (c *calibration) print(w io.Writer) {
	p := cli.NewPage(w)
	byName := map[string]*runrecord.CalibrationCheck{}
	for i := range c.Checks {
		check := &c.Checks[i]
		byName[check.Name] = check
		if !check.OK {
			truth, reading := truthAndReading(check)
			p.Toned(cli.Bad, "NOT TRUSTED", "%s: reads %s as %s, which is wrong by more than %s, n=%d",
				check.Name, truth, reading, amountText(&check.Tolerance, check.Unit), check.N)
		}
	}
	allChecksPassed := c.LowestLatencyNs != nil // the field is set only after every check has passed
	if allChecksPassed && c.HighestMsgsPerSec == nil {
		p.Toned(cli.Bad, "NOT TRUSTED", "publishes late even at %d messages/s", lowestRate)
	}
	if check := byName["delay 1ms"]; c.OK && check != nil {
		truth, reading := truthAndReading(check)
		p.Verdict(cli.Good, "trusted", "reads "+truth+" as "+reading, "n=%d", check.N)
	} else if c.OK {
		p.Toned(cli.Good, "trusted", "all %d checks are right", len(c.Checks))
	}
	if check := byName["p99"]; check != nil && check.OK {
		relativeError := math.Abs(*check.Read/check.Truth - 1)
		p.Line("p99", "wrong by %.1f %%, n=%d", 100*relativeError, check.N)
	}
	if c.HighestMsgsPerSec != nil {
		p.Line("on time", "up to %s messages/s", thousands(*c.HighestMsgsPerSec))
	}
	if c.CPUNsPerMsg != nil && c.CPUNsPerMsgInBatch != nil {
		singleMicros, batchedMicros := *c.CPUNsPerMsg/1e3, *c.CPUNsPerMsgInBatch/1e3
		p.Line("costs", "%.1f us CPU a message, %.1f us in batches of %d", singleMicros, batchedMicros, costBatch)
	}
	if noise := c.Host.Noise; noise != nil && noise.Grade != string(host.Quiet) {
		p.Toned(cli.Doubtful, "machine", "%s: other programs lower the highest rate that the bench can keep", noiseText(noise))
	}
	for i := range c.Checks {
		if check := &c.Checks[i]; c.options.verbose && check.OK {
			truth, reading := truthAndReading(check)
			p.Line(check.Name, "%s is read as %s   n=%d", truth, reading, check.N)
		}
	}
	fmt.Fprint(w, p.String())
}

// truthAndReading formats the true value of a check and the value that the benchmark measured.
func truthAndReading(check *runrecord.CalibrationCheck) (truth, reading string) {
	return amountText(&check.Truth, check.Unit), amountText(check.Read, check.Unit)
}

// amountText formats a value with its unit, such as "1.00 ms" or "20000 msg/s". Message counts are printed as bare numbers.
func amountText(v *float64, unit string) string {
	switch {
	case v == nil:
		return "nothing"
	case unit != "ns":
		return strings.TrimSuffix(fmt.Sprintf("%.0f %s", *v, unit), " messages")
	case *v < 1e6:
		return fmt.Sprintf("%.1f us", *v/1e3)
	}
	return fmt.Sprintf("%.2f ms", *v/1e6)
}
