package phrase

import (
	"fmt"
	"math"
	"strconv"
	"time"

	"felix/internal/small/optional"
)

// NotAvailable is printed in place of a number that was not measured or is not finite.
const NotAvailable = "n/a"

// Unit is the display unit for the numbers in one row of a results table. All numbers of a row use
// the same unit, so that they are easy to compare by eye.
type Unit struct {
	Name        string  // for example "MB/s" or "us"
	divisor     float64 // converts from the metric's own unit to the display unit
	abbreviated bool    // if true, 118000 is printed as 118.0k
}

// UnitOf chooses the display unit for a metric that is measured in metricUnit, such as "B/s",
// "msg/s" or "ns". The median of the row selects the scale. For a row with two medians, pass the
// larger.
func UnitOf(metricUnit string, median float64) Unit {
	switch metricUnit {
	case "B/s":
		return Unit{Name: "MB/s", divisor: 1e6}
	case "msg/s":
		return Unit{Name: "msg/s", divisor: 1, abbreviated: true}
	case "ns":
		return timeUnit(median)
	case "ns/min":
		perMinute := timeUnit(math.Abs(median))
		perMinute.Name += "/min"
		return perMinute
	case "B/min":
		return Unit{Name: "MB/min", divisor: 1e6}
	case "B":
		if median >= 1e6 {
			return Unit{Name: "MB", divisor: 1e6}
		}
	}
	return Unit{Name: metricUnit, divisor: 1}
}

// timeUnit chooses microseconds below 10 ms, milliseconds below 1 s, and seconds from there on.
func timeUnit(ns float64) Unit {
	const microsecond, millisecond, second = 1e3, 1e6, 1e9
	switch {
	case math.IsNaN(ns) || ns < 10*millisecond:
		return Unit{Name: "us", divisor: microsecond}
	case ns < second:
		return Unit{Name: "ms", divisor: millisecond}
	}
	return Unit{Name: "s", divisor: second}
}

// Number converts v from the metric's own unit to u, and formats it without the unit name,
// typically with three or four digits. It returns "n/a" for NaN and infinities.
func (u Unit) Number(v float64) string {
	if !optional.Finite(v) {
		return NotAvailable
	}
	scaled := v / u.divisor
	if u.abbreviated {
		return Thousands(scaled)
	}
	return roundedNumber(scaled)
}

// Text is Number with the name of the unit.
func (u Unit) Text(v float64) string { return u.Number(v) + " " + u.Name }

// Quantity formats a single value of a metric that is measured in metricUnit, as "4346 us".
func Quantity(metricUnit string, v float64) string { return UnitOf(metricUnit, v).Text(v) }

// Thousands formats v as "9500", "118.0k" or "12.5M".
func Thousands(v float64) string {
	const thousand, million = 1e3, 1e6
	switch magnitude := math.Abs(v); {
	case magnitude >= 10*million:
		return roundedNumber(v/million) + "M"
	case magnitude >= 10*thousand:
		return roundedNumber(v/thousand) + "k"
	case magnitude < 10 && math.Abs(v-math.Round(v)) >= 0.005:
		return withDecimals(v, 2)
	}
	return withDecimals(v, 0)
}

// ThousandsOr is like Thousands, but returns ifUnknown for nil.
func ThousandsOr(v *float64, ifUnknown string) string {
	if v == nil {
		return ifUnknown
	}
	return Thousands(*v)
}

// roundedNumber formats v with fewer decimals the larger it is: "0.123", "1.23", "123.4", "1234".
func roundedNumber(v float64) string {
	switch magnitude := math.Abs(v); {
	case magnitude == 0 || magnitude >= 1000:
		return withDecimals(v, 0)
	case magnitude >= 10:
		return withDecimals(v, 1)
	case magnitude >= 1:
		return withDecimals(v, 2)
	}
	return withSignificantDigits(v, 3)
}

// Duration formats nanoseconds as "115 us", "56.4 ms" or "2.08 s".
func Duration(ns int64) string {
	d := time.Duration(ns)
	switch {
	case d < 0: // should not happen, so show it as it is
		return d.String()
	case d < 10*time.Millisecond:
		return fmt.Sprintf("%.0f us", float64(ns)/1e3)
	case d < time.Second:
		return fmt.Sprintf("%.1f ms", float64(ns)/1e6)
	}
	return fmt.Sprintf("%.2f s", d.Seconds())
}

// Digits formats v with three significant digits, or as a whole number from 100 on.
func Digits(v float64) string {
	if math.Abs(v) >= 100 {
		return withDecimals(v, 0)
	}
	return withSignificantDigits(v, 3)
}

// Ratio formats a ratio. Near 1, it prints enough digits to show a difference of 0.1 %.
func Ratio(v float64) string {
	switch {
	case !optional.Finite(v):
		return NotAvailable
	case v >= 0.1 && v < 10:
		return withDecimals(v, 3)
	}
	return Digits(v)
}

// PValue formats a p-value. It returns "-" for NaN.
func PValue(p float64) string {
	switch {
	case math.IsNaN(p):
		return "-"
	case p < 0.001:
		return "<0.001"
	}
	return withDecimals(p, 3)
}

// Share formats a percentage. It prints 0 % and 100 % only for these exact values, never as a
// result of rounding.
func Share(percent float64) string {
	switch {
	case percent == 0 || percent == 100:
		return fmt.Sprintf("%.0f %%", percent)
	case percent < 0.1:
		return "<0.1 %"
	case percent > 99.9:
		return ">99.9 %"
	}
	return fmt.Sprintf("%.1f %%", percent)
}

// Percent formats a share as a number of percent, without the sign %: "35.4" for 0.354, and "218" for 2.183.
func Percent(share float64) string {
	if !optional.Finite(share) {
		return "n/a"
	}
	if math.Abs(share) >= 0.9995 {
		return strconv.FormatFloat(100*share, 'f', 0, 64)
	}
	return strconv.FormatFloat(math.Round(1000*share)/10+0, 'f', 1, 64) // adding 0 turns -0 into 0
}

// SignedPercent is like Percent, but puts "+" before an increase.
func SignedPercent(share float64) string {
	if share >= 0.0005 && optional.Finite(share) {
		return "+" + Percent(share)
	}
	return Percent(share)
}

func withDecimals(v float64, n int) string { return strconv.FormatFloat(v, 'f', n, 64) }

func withSignificantDigits(v float64, n int) string { return strconv.FormatFloat(v, 'g', n, 64) }

// Percentile formats a percentile of n samples. A nil ns means that there were too few samples, and
// gives "n/a (n=...)".
func Percentile(ns *int64, n int64) string {
	if ns == nil {
		return fmt.Sprintf("n/a (n=%d)", n)
	}
	return Duration(*ns)
}

// InMB formats a rate in MB/s, without the unit.
func InMB(bytesPerSec float64) string { return Tenths(bytesPerSec / 1e6) }

// Tenths formats v with one decimal, or with as many as two significant digits need: "118.0", "0.025".
func Tenths(v float64) string {
	if magnitude := math.Abs(v); magnitude > 0 && magnitude < 1 {
		return withDecimals(v, 1-int(math.Floor(math.Log10(magnitude))))
	}
	return withDecimals(v, 1)
}
