package calibrate

import (
	"fmt"
	"io"
	"math"

	"felix/internal/record/store"
	"felix/internal/show/display"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/summary"
)

const notTrusted = "NOT TRUSTED"

// printCalibration reports how accurately the benchmark measured simulated brokers with known
// behaviour. Failures come first. Checks that passed are listed individually only if verbose is set.
func printCalibration(w io.Writer, c *store.Calibration, verbose bool) {
	page := display.NewPage(w)
	addCalibrationFailures(page, c)
	if c.Witness != nil {
		addWitness(page, c.Witness)
	}
	addCalibrationFigures(page, c)
	if noise := c.Host.Noise; summary.IsNoisy(noise) {
		page.Toned(display.Doubtful, "machine",
			"%s: other programs lower the highest rate that the bench can keep", summary.NoiseText(noise))
	}
	if verbose {
		addPassedChecks(page, c)
		if c.Witness != nil {
			addPairs(page, c.Witness)
		}
	}
	fmt.Fprint(w, page.String())
}

// addCalibrationFailures adds a line for each reason not to trust the benchmark.
func addCalibrationFailures(page *display.Page, c *store.Calibration) {
	for _, check := range c.Checks {
		if check.OK {
			continue
		}
		truth, reading := truthAndReading(&check)
		tolerance := amountText(&check.Tolerance, check.Unit)
		page.Toned(display.Bad, notTrusted, "%s: reads %s as %s, which is wrong by more than %s, n=%d",
			check.Name, truth, reading, tolerance, check.N)
	}
	rateWasSearched := c.LowestLatencyNs != nil // set just before the search for the highest rate
	if rateWasSearched && c.HighestMsgsPerSec == nil {
		page.Toned(display.Bad, notTrusted, "publishes late even at %d messages/s", lowestRate)
	}
}

// addCalibrationFigures adds one reading as an example, the error of the p99, the highest rate and the CPU cost, if known.
func addCalibrationFigures(page *display.Page, c *store.Calibration) {
	if example := findCheck(c, oneMillisecondCheckName); example != nil && c.OK {
		truth, reading := truthAndReading(example)
		page.Line("reads", "%s as %s, n=%d", truth, reading, example.N)
	}
	if p99 := findCheck(c, p99CheckName); p99 != nil && p99.OK {
		relativeError := math.Abs(*p99.Measured/p99.Truth - 1)
		page.Line("p99", "wrong by %.1f %%, n=%d", 100*relativeError, p99.N)
	}
	if c.HighestMsgsPerSec != nil {
		page.Line("on time", "up to %s messages/s", phrase.Thousands(*c.HighestMsgsPerSec))
	}
	if c.CPUNsPerMsg != nil && c.CPUNsPerMsgInBatch != nil {
		singleMicros := *c.CPUNsPerMsg / 1e3
		batchedMicros := *c.CPUNsPerMsgInBatch / 1e3
		page.Line("costs", "%.1f us CPU per message, %.1f us in batches of %d",
			singleMicros, batchedMicros, costBatch)
	}
}

func addPassedChecks(page *display.Page, c *store.Calibration) {
	for _, check := range c.Checks {
		if check.OK {
			truth, reading := truthAndReading(&check)
			page.Line(check.Name, "%s is read as %s   n=%d", truth, reading, check.N)
		}
	}
}

// findCheck returns the check with the given name, or nil if it was not run.
func findCheck(c *store.Calibration, name string) *store.CalibrationCheck {
	for i := range c.Checks {
		if c.Checks[i].Name == name {
			return &c.Checks[i]
		}
	}
	return nil
}

// truthAndReading formats the true value of a check and the value that the benchmark measured.
func truthAndReading(check *store.CalibrationCheck) (truth, reading string) {
	return amountText(&check.Truth, check.Unit), amountText(check.Measured, check.Unit)
}

// amountText formats a value with its unit, such as "1.00 ms" or "20000 msg/s". Message counts are
// printed as bare numbers.
func amountText(v *float64, unit string) string {
	switch {
	case v == nil:
		return "nothing"
	case unit == "messages":
		return fmt.Sprintf("%.0f", *v)
	case unit == "ns" && *v < 1e6:
		return fmt.Sprintf("%.1f us", *v/1e3)
	case unit == "ns":
		return fmt.Sprintf("%.2f ms", *v/1e6)
	default:
		return fmt.Sprintf("%.0f %s", *v, unit)
	}
}
