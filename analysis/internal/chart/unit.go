package chart

import (
	"math"
	"strconv"
)

// Unit is the unit of the numbers on an axis. It decides how they are printed.
type Unit int

const (
	Nanoseconds Unit = iota
	BytesPerSec
	MsgsPerSec
	Bytes
	Count
	Percent // of the expected deliveries
)

// higherIsBetter is true for rates. All other figures are times or costs.
func (u Unit) higherIsBetter() bool { return u == BytesPerSec || u == MsgsPerSec }

// axis returns what the label of an axis says in brackets: its unit and scale, such as "MB/s, log scale".
func (u Unit) axis(scale string) string {
	switch u {
	case Nanoseconds, Bytes, Count: // times and sizes have their unit at each tick
		return scale
	case BytesPerSec:
		return "MB/s, " + scale
	case MsgsPerSec:
		return "msg/s, " + scale
	}
	return "% of the expected deliveries, " + scale
}

// tick returns the text of a value beside an axis, without the unit if the label of the axis has it.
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

// text returns the text of a single value, with its unit.
func (u Unit) text(v float64) string {
	switch u {
	case BytesPerSec:
		return u.tick(v) + " MB/s"
	case MsgsPerSec:
		return u.tick(v) + " msg/s"
	}
	return u.tick(v)
}

// number prints whole numbers from 100 on, and otherwise three significant digits. Only numbers from 10 million on, and
// those below 0.0001, get an exponent.
func number(v float64) string {
	a := math.Abs(v)
	switch {
	case math.IsNaN(v):
		return "n/a"
	case math.IsInf(v, 0):
		return "infinite"
	case a >= 100 && a < 1e7:
		return strconv.FormatFloat(v, 'f', 0, 64)
	}
	return strconv.FormatFloat(v, 'g', 3, 64)
}

// withPrefix prints a number with k, M or G: "12.5 k".
func withPrefix(v float64) string { return inThousands(v, "", " k", " M", " G") }

// duration prints a time in the unit that suits it: "12.5 µs".
func duration(ns float64) string { return inThousands(ns, " ns", " µs", " ms", " s") }

// inThousands prints v in the largest unit that v reaches. Each unit is 1000 times the one before it.
func inThousands(v float64, units ...string) string {
	if math.IsInf(v, 0) {
		return "infinite"
	}
	size, unit := 1.0, units[0]
	for _, larger := range units[1:] {
		if math.Abs(v) >= size*1000*0.9995 { // so that 999.6 ns is "1 µs" and not "1000 ns"
			size, unit = size*1000, larger
		}
	}
	return number(v/size) + unit
}

// sizeText prints a size in KiB, MiB or GiB if it is a whole number of them, and otherwise in kB, MB or GB.
func sizeText(v float64) string {
	whole := func(unit float64) bool { return v >= unit && math.Mod(v, unit) == 0 }
	switch {
	case whole(1 << 30):
		return number(v/(1<<30)) + " GiB"
	case whole(1<<20) && v < 1<<30:
		return number(v/(1<<20)) + " MiB"
	case whole(1<<10) && v < 1<<20:
		return number(v/(1<<10)) + " KiB"
	case v >= 1e9:
		return number(v/1e9) + " GB"
	case v >= 1e6:
		return number(v/1e6) + " MB"
	case v >= 1e4:
		return number(v/1e3) + " kB"
	}
	return number(v) + " B"
}

// allDigits prints a count with all digits, in groups of three: 1,234,567.
func allDigits(n int64) string {
	s := strconv.FormatInt(n, 10)
	for i := len(s) - 3; i > 0 && s[i-1] != '-'; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}
