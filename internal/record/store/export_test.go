package store

import "felix/internal/record/runrecord"

// ParseSummary decodes one line without the fields that ReadSummaries skips.
func ParseSummary(line []byte) (*runrecord.Record, error) {
	return parseSummary(line, newSettingsCache())
}
