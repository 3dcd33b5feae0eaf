package settings

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// sizeUnit is a suffix of a byte count, such as the "KiB" in "64KiB".
type sizeUnit struct {
	name  string
	bytes int64
}

// binaryUnits is the number of leading entries of sizeUnits that are powers of 1,024. They are in ascending order.
const binaryUnits = 3

var sizeUnits = []sizeUnit{
	{"KiB", 1 << 10}, {"MiB", 1 << 20}, {"GiB", 1 << 30},
	{"kB", 1e3}, {"KB", 1e3}, {"MB", 1e6}, {"GB", 1e9},
	{"B", 1}, // must be last, because all other names end in B too
}

// ParseSize parses a number of bytes such as 65536, 64KiB, 16MiB or 10MB. There may be a space
// before the unit. KiB, MiB and GiB are powers of 1,024; kB, MB and GB are powers of 1,000. Signs,
// fractions, leading zeros and other spellings are errors, because a misread size is worse than an
// error.
func ParseSize(s string) (int64, error) {
	digits, unit := s, int64(1)
	for _, u := range sizeUnits {
		if rest, ok := strings.CutSuffix(s, u.name); ok {
			digits, unit = strings.TrimSuffix(rest, " "), u.bytes
			break
		}
	}
	n, err := parseInt(digits)
	if err != nil || n < 0 {
		return 0, fmt.Errorf("%q is not a size: want bytes, as 65536, 64KiB, 16MiB or 10MB", s)
	}
	if n > math.MaxInt64/unit {
		return 0, fmt.Errorf("%q is too large: want less than 2^63 bytes", s)
	}
	return n * unit, nil
}

// FormatSize formats n in the largest of GiB, MiB and KiB that divides it evenly, or else as a plain number.
func FormatSize(n int64) string {
	for i := binaryUnits - 1; i >= 0; i-- {
		if u := sizeUnits[i]; n >= u.bytes && n%u.bytes == 0 {
			return strconv.FormatInt(n/u.bytes, 10) + u.name
		}
	}
	return strconv.FormatInt(n, 10)
}

// parseInt parses a plain decimal integer. It rejects plus signs, underscores and hexadecimal digits. It also rejects
// leading zeros, because YAML 1.1 reads such numbers as octal.
func parseInt(s string) (int64, error) {
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil || strconv.FormatInt(n, 10) != s {
		return 0, fmt.Errorf("%q is not a whole number", s)
	}
	return n, nil
}
