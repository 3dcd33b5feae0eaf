package chart

import (
	"slices"
	"time"

	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
	"felix/internal/small/quantity"
)

// SettingPoint is a figure at one level of a setting.
type SettingPoint struct {
	Line, Level string
	Value
}

// AgainstSetting returns a metric against the levels that are numbers, sizes or times. It returns nil unless two of them are.
func AgainstSetting(about About, setting string, m runrecord.Metric, label string, points []SettingPoint) *Levels {
	levels := phrase.Distinct(phrase.Each(points, func(p SettingPoint) string { return p.Level }))
	f := &Levels{About: about, Measure: label, Unit: unitOfMetric(m), Factor: setting, XUnit: unitOfAmounts(setting, levels)}
	amountOf := func(level string) (float64, bool) { v, err := quantity.ParseSize(level); return float64(v), err == nil }
	if slices.ContainsFunc(levels, func(level string) bool { d, _ := time.ParseDuration(level); return d > 0 }) {
		f.XUnit = Nanoseconds
		amountOf = func(level string) (float64, bool) {
			d, err := time.ParseDuration(level)
			return float64(d), err == nil && d >= 0
		}
	}
	var words []string
	for _, p := range points {
		if x, ok := amountOf(p.Level); ok {
			f.addPoint(p.Line, x, p.Value)
		} else {
			words = append(words, setting+"="+p.Level)
		}
	}
	if len(f.distinctLevels()) < 2 {
		return nil
	}
	if len(words) > 0 {
		f.Notes = append(slices.Clone(f.Notes), "The axis has no place for "+phrase.List(phrase.Distinct(words))+".")
	}
	return f
}
