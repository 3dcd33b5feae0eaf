package gate

import (
	"slices"
	"strings"

	"felix/internal/runrecord"
	"felix/internal/verdict"
)

// rowLabels returns a short label for each row of a chart, made of its cell and its metric.
//
// A cell is one workload, and its name lists all its settings. A label keeps only the settings needed
// to tell the cells apart. For example, "payload=256 batch=1" and "payload=4096 batch=1" become
// "payload=256" and "payload=4096".
func rowLabels(rows []verdict.MetricResult) []string {
	cells := make([]string, len(rows))
	for i := range rows {
		cells[i] = rows[i].Cell
	}
	settings := distinguishingSettings(cells)
	labels := make([]string, len(rows))
	for i := range rows {
		label := shortName(rows[i].Cell, settings) + " " + metricLabel(rows[i].Metric)
		labels[i] = strings.TrimSpace(label) // the short name is empty if there is only one cell
	}
	return labels
}

// distinguishingSettings returns enough settings to tell the cells apart. It keeps a setting only if
// it distinguishes more cells than the settings kept so far.
func distinguishingSettings(cells []string) []string {
	var kept []string
	for _, setting := range allSettings(cells) {
		withSetting := append(slices.Clone(kept), setting)
		if countDistinct(cells, withSetting) > countDistinct(cells, kept) {
			kept = withSetting
		}
	}
	return kept
}

// allSettings returns the settings that the cell names mention, in order of first appearance.
func allSettings(cells []string) []string {
	var settings []string
	for _, cell := range cells {
		for _, word := range strings.Fields(cell) {
			setting, _, _ := strings.Cut(word, "=")
			if !slices.Contains(settings, setting) {
				settings = append(settings, setting)
			}
		}
	}
	return settings
}

// shortName returns the name of a cell with only the given settings.
func shortName(cell string, settings []string) string {
	words := slices.DeleteFunc(strings.Fields(cell), func(word string) bool {
		setting, _, _ := strings.Cut(word, "=")
		return !slices.Contains(settings, setting)
	})
	return strings.Join(words, " ")
}

// countDistinct returns the number of distinct cell names that remain when only the given settings are kept.
func countDistinct(cells, settings []string) int {
	names := map[string]bool{}
	for _, cell := range cells {
		names[shortName(cell, settings)] = true
	}
	return len(names)
}

// metricLabel returns the display name of m. Message rates and byte rates share a label, so message
// rates get their unit added.
func metricLabel(m runrecord.Metric) string {
	if m.Unit() == "msg/s" {
		return m.Label() + " msg/s"
	}
	return m.Label()
}
