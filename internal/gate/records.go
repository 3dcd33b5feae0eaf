package gate

import "felix/internal/runrecord"

// ReadRecords reads all the data needed to judge an A/B benchmark from the session directory of s. It returns the records of
// the trials (the measurements), followed by the sentinel records (checks of the machine's speed taken alongside the trials).
// Skipped input is reported through logf.
func ReadRecords(s *runrecord.Session, logf func(format string, args ...any)) ([]*runrecord.Record, error) {
	reader := runrecord.NewSessionReader(logf)
	trials, err := reader.All(s, runrecord.RecordsFile)
	if err != nil || len(trials) == 0 { // sentinels are meaningless without trials
		return nil, err
	}
	sentinels, err := reader.All(s, runrecord.SentinelsFile)
	return append(trials, sentinels...), err
}
