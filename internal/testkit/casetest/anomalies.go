package casetest

import "felix/internal/record/runrecord"

// MessagesInPhase is the number of messages in the warm-up and in the measurement, after NoAnomalies.
const MessagesInPhase = 1000

// NoAnomalies makes a record that of a trial which has looked for every anomaly, and found none.
func NoAnomalies(r *runrecord.Record) {
	counts := runrecord.Counts{Published: MessagesInPhase, Expected: MessagesInPhase}
	r.Anomalies = &runrecord.Anomalies{Warmup: counts.Anomalies(true), Measurement: counts.Anomalies(true)}
}

// Anomaly is like NoAnomalies, but n messages of the phase have one.
func Anomaly(phase runrecord.Phase, kind runrecord.AnomalyKind, n int64) func(*runrecord.Record) {
	return func(r *runrecord.Record) {
		NoAnomalies(r)
		p := r.Anomalies.In(phase)
		counts := map[runrecord.AnomalyKind]*int64{
			runrecord.AnomalyLost: p.Lost, runrecord.AnomalyRefused: p.Refused, runrecord.AnomalyDoubled: p.Doubled,
			runrecord.AnomalyReordered: p.Reordered, runrecord.AnomalyCorrupt: p.Corrupt,
			runrecord.AnomalyMisaddressed: p.Misaddressed, runrecord.AnomalyInDoubt: p.InDoubt,
		}
		*counts[kind] = n
	}
}

// DropTenth makes a record that of a trial whose server has dropped a tenth of the messages, and counted them.
func DropTenth(r *runrecord.Record) {
	c := &r.Counts
	c.Published, c.Expected, c.Lost = MessagesInPhase, MessagesInPhase, MessagesInPhase/10
	c.Delivered, c.Dropped.Subscriber = c.Expected-c.Lost, new(c.Lost)
}
