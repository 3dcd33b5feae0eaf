package settings

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// sizeUnit is a suffix of a byte count, such as the "KiB" in "64KiB".
type sizeUnit struct {
	name  string
	bytes int64
}

var (
	// binaryUnits are the units that FormatSize writes, largest first.
	binaryUnits  = []sizeUnit{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}}
	decimalUnits = []sizeUnit{{"GB", 1e9}, {"MB", 1e6}, {"kB", 1e3}, {"KB", 1e3}}

	// allUnits are the units that ParseSize accepts. "B" is last, because the others end in B too.
	allUnits = slices.Concat(binaryUnits, decimalUnits, []sizeUnit{{"B", 1}})
)

// ParseSize parses a number of bytes such as 65536, 64KiB, 16MiB or 10MB. There may be a space
// before the unit. KiB, MiB and GiB are powers of 1,024; kB, MB and GB are powers of 1,000. Signs,
// fractions, leading zeros and other spellings are errors, because a misread size is worse than an
// error.
func ParseSize(s string) (int64, error) {
	digits, unit := cutUnit(s)
	n, err := parseInt(digits)
	if err != nil || n < 0 {
		return 0, fmt.Errorf("%q is not a size: want bytes, as 65536, 64KiB, 16MiB or 10MB", s)
	}
	if n > math.MaxInt64/unit {
		return 0, fmt.Errorf("%q is too large: want less than 2^63 bytes", s)
	}
	return n * unit, nil
}

// cutUnit splits a size into its number and the bytes per unit: "64 KiB" gives "64" and 1024.
func cutUnit(s string) (digits string, unit int64) {
	for _, u := range allUnits {
		if rest, ok := strings.CutSuffix(s, u.name); ok {
			return strings.TrimSuffix(rest, " "), u.bytes
		}
	}
	return s, 1
}

// FormatSize formats n in the largest of GiB, MiB and KiB that divides it evenly, or else as a
// plain number.
func FormatSize(n int64) string {
	for _, u := range binaryUnits {
		if n >= u.bytes && n%u.bytes == 0 {
			return strconv.FormatInt(n/u.bytes, 10) + u.name
		}
	}
	return strconv.FormatInt(n, 10)
}

// parseInt parses a decimal integer that is spelt exactly as strconv would print it. That rules out
// plus signs, underscores and hexadecimal, and also leading zeros, which YAML 1.1 reads as octal.
func parseInt(s string) (int64, error) {
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil || strconv.FormatInt(n, 10) != s {
		return 0, fmt.Errorf("%q is not a whole number", s)
	}
	return n, nil
}
