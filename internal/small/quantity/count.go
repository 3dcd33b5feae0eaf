package quantity

import (
	"errors"
	"math"
	"math/big"
	"strings"
)

// multiples are the suffixes of a count. A small m is missing, because it also means milli and minutes.
var multiples = map[string]int64{"": 1, "k": 1e3, "K": 1e3, "M": 1e6, "G": 1e9}

func multiple(digits, suffix string) (int64, error) {
	if suffix == "m" {
		return 0, ambiguous(digits+"M for millions", "the number in full")
	}
	factor, known := multiples[suffix]
	if !known {
		return 0, errNotNumber
	}
	return factor, nil
}

// ParseCount parses a whole number, such as 20000, 20k, 1.5M, 1e6 or 1_000_000. It may be negative.
func ParseCount(s string) (int64, error) {
	const advice = "a whole number, as 500, 20k or 1M"
	number, digits, suffix, err := cut(s)
	if err != nil {
		return 0, orWant(err, advice)
	}
	factor, err := multiple(digits, suffix)
	if err != nil {
		return 0, orWant(err, advice)
	}
	if err := checkWholeSpelling(digits, suffix); err != nil {
		return 0, err
	}
	return scale(number, factor, advice)
}

// ParseNumber parses a finite number that may have a fraction, such as 0.5, 20k or 1e6.
func ParseNumber(s string) (float64, error) {
	const advice = "a number, as 0.5, 20k or 1M"
	number, digits, suffix, err := cut(s)
	if err != nil {
		return 0, orWant(err, advice)
	}
	factor, err := multiple(digits, suffix)
	if err != nil {
		return 0, orWant(err, advice)
	}
	return toFloat(number.Mul(number, big.NewRat(factor, 1)), advice)
}

// ParseRate parses a positive number of messages per second, such as 500, 20k, 20k/s or 0.5 msg/s.
func ParseRate(s string) (float64, error) {
	rate, err := ParseRateOrZero(s)
	if err != nil || rate == 0 {
		return 0, orWant(err, "messages per second, more than 0, as 500 or 20k")
	}
	return rate, nil
}

// ParseRateOrZero is ParseRate for a rate that may be 0.
func ParseRateOrZero(s string) (float64, error) {
	s = tidy(s)
	for _, unit := range []string{"msg/s", "msgs/s", "messages/s", "/s", "/sec"} {
		s = strings.TrimSuffix(s, unit)
	}
	rate, err := ParseNumber(s)
	if err != nil || rate < 0 {
		return 0, orWant(err, "messages per second, 0 or more, as 500 or 20k")
	}
	return math.Abs(rate), nil // -0 would be printed with its sign
}

// ParsePercent parses a number with a percent sign: "0.5%" gives 0.5.
func ParsePercent(s string) (float64, error) {
	const advice = "a percentage, as 0.1%"
	number, digits, unit, err := cut(s)
	switch {
	case err != nil:
		return 0, orWant(err, advice)
	case unit == "" && number.Sign() > 0 && number.Cmp(big.NewRat(1, 1)) <= 0:
		asFraction := new(big.Rat).Mul(number, big.NewRat(100, 1))
		decimals, _ := asFraction.FloatPrec()
		return 0, ambiguous(digits+"%", asFraction.FloatString(decimals)+"%")
	case unit != "%" && (unit != "" || number.Sign() != 0):
		return 0, errors.New("want " + advice)
	}
	return toFloat(number, advice)
}

// ParseShare parses a fraction, with or without a percent sign: both "20%" and "0.2" give 0.2.
func ParseShare(s string) (float64, error) {
	const advice = "a share, as 20% or 0.2"
	number, _, unit, err := cut(s)
	if err != nil || unit != "" && unit != "%" {
		return 0, orWant(err, advice)
	}
	if unit == "%" {
		number.Quo(number, big.NewRat(100, 1))
	}
	return toFloat(number, advice)
}

func toFloat(number *big.Rat, advice string) (float64, error) {
	f, _ := number.Float64()
	if math.IsInf(f, 0) {
		return 0, errors.New("want " + advice)
	}
	return f, nil
}

// ParseBool parses a switch: true, yes, on or 1, and their opposites, in any letter case.
func ParseBool(s string) (bool, error) {
	switch strings.ToLower(tidy(s)) {
	case "true", "t", "yes", "on", "1":
		return true, nil
	case "false", "f", "no", "off", "0":
		return false, nil
	}
	return false, errors.New("want true or false")
}
