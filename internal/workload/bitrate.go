package workload

import (
	"errors"
	"strconv"
	"strings"
)

// bitRateUnits are the units of a Link's rate. "bit" must come last, because it is a suffix of the
// other names.
var bitRateUnits = []struct {
	name string
	bits int64
}{
	{"gbit", 1e9},
	{"mbit", 1e6},
	{"kbit", 1e3},
	{"bit", 1},
}

var errBitRate = errors.New("want a whole number of kbit, mbit or gbit, as 100mbit")

// parseBitRate parses a rate such as "100mbit" and returns it in bits/s.
func parseBitRate(s string) (int64, error) {
	for _, unit := range bitRateUnits {
		digits, hasUnit := strings.CutSuffix(s, unit.name)
		if !hasUnit {
			continue
		}
		count, err := parseNumber(digits, 1)
		if err != nil || count > MaxLinkRate { // the bound keeps the product from overflowing
			return 0, errBitRate
		}
		return count * unit.bits, nil
	}
	return 0, errBitRate
}

// formatBitRate formats a rate in the largest unit that divides it evenly: 1,500,000 bits/s gives
// "1500kbit".
func formatBitRate(bitsPerSec int64) string {
	for _, unit := range bitRateUnits {
		if bitsPerSec%unit.bits == 0 {
			return strconv.FormatInt(bitsPerSec/unit.bits, 10) + unit.name
		}
	}
	return "" // unreachable, because the last unit is 1
}
