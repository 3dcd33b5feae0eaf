package chart

import (
	"math"
	"strconv"
)

// Unit is the unit of the values on an axis. It determines how the values are formatted, for example as "1.5 ms" or "178
// MB/s".
type Unit int

const (
	Nanoseconds Unit = iota
	BytesPerSec
	MsgsPerSec
	Bytes
	Count
	Percent // share of the expected deliveries
)

// higherIsBetter reports whether u is a rate. All other units measure times or costs.
func (u Unit) higherIsBetter() bool { return u == BytesPerSec || u == MsgsPerSec }

// axis returns the parenthesised part of an axis label, which names the unit and the scale: "MB/s, log scale".
func (u Unit) axis(scale string) string {
	switch u {
	case Nanoseconds, Bytes, Count: // the tick labels carry the unit, if there is one
		return scale
	case BytesPerSec:
		return "MB/s, " + scale
	case MsgsPerSec:
		return "msg/s, " + scale
	}
	return "% of the expected deliveries, " + scale
}

// tick formats v as a tick label. It omits the unit if the axis label already names it.
func (u Unit) tick(v float64) string {
	switch u {
	case Nanoseconds:
		return duration(v)
	case BytesPerSec:
		return number(v / 1e6)
	case Bytes:
		return sizeText(v)
	}
	return withPrefix(v)
}

// text formats v for use in a sentence, including the unit of a rate: "178 MB/s".
func (u Unit) text(v float64) string {
	switch u {
	case BytesPerSec:
		return u.tick(v) + " MB/s"
	case MsgsPerSec:
		return u.tick(v) + " msg/s"
	}
	return u.tick(v)
}

// number formats v with three significant digits, or as a whole number if it is 100 or more. It uses an exponent only
// below 0.0001 and from 10 million upwards.
func number(v float64) string {
	abs := math.Abs(v)
	switch {
	case math.IsNaN(v):
		return "n/a"
	case math.IsInf(v, 0):
		return "infinite"
	case abs >= 100 && abs < 1e7:
		return strconv.FormatFloat(v, 'f', 0, 64)
	}
	return strconv.FormatFloat(v, 'g', 3, 64)
}

// withPrefix formats v with the SI prefix k, M or G: "12.5 k".
func withPrefix(v float64) string { return inThousands(v, "", " k", " M", " G") }

// duration formats a time in the largest suitable unit: "12.5 ms".
func duration(ns float64) string { return inThousands(ns, " ns", " µs", " ms", " s") }

// inThousands formats v in the largest of units in which it is at least 1. Each unit is 1000 times the previous one.
func inThousands(v float64, units ...string) string {
	if math.IsInf(v, 0) {
		return "infinite"
	}
	const roundsToOne = 0.9995 // at three digits; 999.6 ms must become "1 s", not "1000 ms"
	size, unit := 1.0, units[0]
	for _, larger := range units[1:] {
		if math.Abs(v) >= size*1000*roundsToOne {
			size, unit = size*1000, larger
		}
	}
	return number(v/size) + unit
}

// sizeText formats a byte count. It uses KiB, MiB or GiB for exact multiples of those units, and otherwise B, kB, MB or
// GB.
func sizeText(v float64) string {
	const kib, mib, gib = 1 << 10, 1 << 20, 1 << 30
	isMultipleOf := func(unit float64) bool { return v >= unit && math.Mod(v, unit) == 0 }
	switch {
	case isMultipleOf(gib):
		return number(v/gib) + " GiB"
	case isMultipleOf(mib) && v < gib:
		return number(v/mib) + " MiB"
	case isMultipleOf(kib) && v < mib:
		return number(v/kib) + " KiB"
	case v >= 1e9:
		return number(v/1e9) + " GB"
	case v >= 1e6:
		return number(v/1e6) + " MB"
	case v >= 1e4:
		return number(v/1e3) + " kB"
	}
	return number(v) + " B"
}

// allDigits formats n in full, with thousands separators: "1,234,567".
func allDigits(n int64) string {
	s := strconv.FormatInt(n, 10)
	for i := len(s) - 3; i > 0 && s[i-1] != '-'; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}
