package chart

import (
	"math"
	"strconv"
	"strings"

	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// Unit is the unit of the values on an axis, and determines how they are formatted. A rate has the same
// unit along the whole axis, so the axis label names it. Times and sizes carry their unit on each tick:
//
//	Unit         value  tick      text          axis
//	BytesPerSec  178e6  "178"     "178.0 MB/s"  "MB/s, log scale"
//	Nanoseconds  1.5e6  "1.5 ms"  "1500 µs"     "log scale"
type Unit int

const (
	Nanoseconds Unit = iota
	BytesPerSec
	MsgsPerSec
	Bytes
	Count
	Percent // share of the expected deliveries
	CPUs    // CPU time per time
)

// unitOfMetric returns the unit of an axis that shows m.
func unitOfMetric(m runrecord.Metric) Unit {
	switch m.Unit() {
	case "ns":
		return Nanoseconds
	case "B/s":
		return BytesPerSec
	case "msg/s":
		return MsgsPerSec
	case "B":
		return Bytes
	}
	return Count
}

// higherIsBetter reports whether u is a rate. All other units measure times or costs.
func (u Unit) higherIsBetter() bool { return u == BytesPerSec || u == MsgsPerSec }

// axis returns the part of an axis label that names the unit and the scale.
func (u Unit) axis(scale string) string {
	switch u {
	case Nanoseconds, Bytes, Count: // the tick labels carry the unit, if there is one
		return scale
	case BytesPerSec:
		return "MB/s, " + scale
	case MsgsPerSec:
		return "msg/s, " + scale
	case CPUs:
		return "CPUs, " + scale
	}
	return "% of the expected deliveries, " + scale
}

// tick formats v as a tick label. It omits the unit if the axis label already names it.
func (u Unit) tick(v float64) string {
	switch u {
	case Nanoseconds:
		return inThousands(v, " ns", " µs", " ms", " s")
	case BytesPerSec:
		return number(v / 1e6)
	case Bytes:
		return sizeText(v)
	}
	return withPrefix(v)
}

// text formats v for use in a sentence. Unlike tick, it includes the unit of a rate.
func (u Unit) text(v float64) string {
	switch u {
	case Nanoseconds:
		return duration(v)
	case BytesPerSec:
		return phrase.Quantity("B/s", v)
	case MsgsPerSec:
		return phrase.Quantity("msg/s", v)
	}
	return u.tick(v)
}

// number formats v with three significant digits, or as a whole number if it is 100 or more. It uses an
// exponent only below 0.0001 and from 10 million upwards.
func number(v float64) string {
	switch {
	case math.IsNaN(v):
		return phrase.NotAvailable
	case math.IsInf(v, 0):
		return "infinite"
	case math.Abs(v) >= 1e7:
		return strconv.FormatFloat(v, 'g', 3, 64)
	}
	return phrase.Digits(v)
}

// withPrefix formats v with the SI prefix k, M or G: "12.5 k".
func withPrefix(v float64) string { return inThousands(v, "", " k", " M", " G") }

// duration formats a time as the tables beside a chart do.
func duration(ns float64) string {
	if math.Abs(ns) < 1e3 || !optional.Finite(ns) {
		return Nanoseconds.tick(ns)
	}
	return strings.Replace(phrase.Quantity("ns", ns), " us", " µs", 1)
}

// inThousands formats v in the largest of units in which it is at least 1. Each unit is 1000 times the
// previous one.
func inThousands(v float64, units ...string) string {
	if math.IsInf(v, 0) {
		return "infinite"
	}
	const roundsToOne = 0.9995 // at three digits; 999.6 ms must become "1 s", not "1000 ms"
	unit, unitSize := units[0], 1.0
	for _, next := range units[1:] {
		nextSize := unitSize * 1000
		if math.Abs(v) >= nextSize*roundsToOne {
			unit = next
			unitSize = nextSize
		}
	}
	return number(v/unitSize) + unit
}

// PayloadText formats a payload as the axes do.
func PayloadText(bytes int) string { return sizeText(float64(bytes)) }

// sizeText formats a byte count. A whole number of the largest binary unit that fits is given in that
// unit, and any other count in a decimal one: 65536 is "64 KiB", but 65000 is "65 kB".
func sizeText(v float64) string {
	if size, name := largestBinaryUnit(v); v >= size && math.Mod(v, size) == 0 {
		return number(v/size) + name
	}
	const kilo, mega, giga = 1e3, 1e6, 1e9
	switch {
	case v >= giga:
		return number(v/giga) + " GB"
	case v >= mega:
		return number(v/mega) + " MB"
	case v >= 10*kilo: // smaller counts keep all their digits: "1452 B"
		return number(v/kilo) + " kB"
	}
	return number(v) + " B"
}

// largestBinaryUnit returns the largest of GiB and MiB that fits into v bytes, or else KiB.
func largestBinaryUnit(v float64) (size float64, name string) {
	const kib, mib, gib = 1 << 10, 1 << 20, 1 << 30
	switch {
	case v >= gib:
		return gib, " GiB"
	case v >= mib:
		return mib, " MiB"
	}
	return kib, " KiB"
}

// allDigits formats n in full, with thousands separators: "1,234,567".
func allDigits(n int64) string {
	digits := strings.TrimPrefix(strconv.FormatInt(n, 10), "-")
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	if n < 0 {
		return "-" + digits
	}
	return digits
}
