package trial

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/finalread"
	"felix/latencydemo/internal/measure/hist"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/drive"
	"felix/latencydemo/internal/trial/recorder"
	"felix/latencydemo/internal/trial/runplan"
)

// One publisher has sent 100 messages, one a second, round-robin to the partitions. The first 60 are gone.
func TestRetentionExcusesOnlyWhatALimitRemoved(t *testing.T) {
	const messages, gone, tag, s = 100, 60, 7, time.Second
	c, err := workload.Case{Payload: 64}.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	fillers := drive.Fillers(&runplan.Plan{Spec: runplan.Spec{Case: c}})
	for name, tt := range map[string]struct {
		partitions, foreign    int      // foreign messages precede each of ours
		unstored, vanished     []uint64 // the first got no position
		readInTime             uint64   // messages that went only during the read
		full                   bool
		maxAge, lag            time.Duration // with a lag, there is a subscriber
		removed, lost, unknown int64
	}{
		"a full log":                     {full: true, removed: gone},
		"partitions":                     {partitions: 4, full: true, removed: gone},
		"other traffic":                  {foreign: 2, full: true, removed: gone},
		"a loss in the removed part":     {full: true, unstored: []uint64{5}, removed: gone - 1, lost: 1},
		"a loss in the rest":             {full: true, vanished: []uint64{70}, removed: gone, lost: 1},
		"losses in both, in partitions":  {partitions: 4, full: true, unstored: []uint64{5, 61, 99}, removed: gone - 1, lost: 3},
		"losses among other traffic":     {partitions: 4, foreign: 2, full: true, unstored: []uint64{70, 99}, removed: gone, lost: 2},
		"a purge":                        {unknown: gone},
		"old messages":                   {maxAge: 40 * s, removed: gone},
		"they expire during the read":    {maxAge: 40 * s, readInTime: 10, removed: gone - 10},
		"some were too young":            {maxAge: 71 * s, removed: 31, unknown: 29},
		"all were too young":             {maxAge: time.Hour, unknown: gone},
		"a slow subscriber":              {full: true, lag: 40 * s, removed: gone},
		"a quick subscriber was skipped": {full: true, lag: s, unknown: gone},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := retention{tag: tag, started: time.Now(), unread: tt.lag == 0, mayDrop: true, expired: map[time.Duration]int64{}}
			received := measure.ReceiverResult{EndToEnd: hist.New()}
			received.EndToEnd.Record(int64(tt.lag))
			sent := measure.SenderResult{Streams: []measure.SentStream{{Offered: messages}}}
			a := measure.Account([]measure.SenderResult{sent}, []measure.ReceiverResult{received}, measure.Reported{}).Subscribers[0]
			search, log := finalread.NewSearch(&a, tag, fillers), r.newLog(0)
			r.accounts = map[*finalread.Search]recorder.Accounts{search: {Measured: a}}
			trims := make([]driver.Trim, max(1, tt.partitions))
			for seq := range uint64(messages) {
				r.history.note(time.Now(), int64(seq+1))
				time.Sleep(s)
				if slices.Contains(tt.unstored, seq) {
					continue
				}
				partition := int(seq) % len(trims)
				trim := &trims[partition]
				trim.Partition, trim.Full, trim.MaxAge = partition, tt.full, tt.maxAge
				if trim.End += int64(tt.foreign + 1); seq < gone {
					trim.Start = trim.End
				}
				if (seq >= gone || seq < tt.readInTime) && !slices.Contains(tt.vanished, seq) {
					payload := make([]byte, c.Payload)
					stamped.Stamp{Tag: tag, Phase: stamped.PhaseMeasure, Seq: seq, Sent: int64(time.Since(r.started))}.Put(payload)
					fillers[0].Fill(payload)
					search.Offer(payload)
					log.Holds(partition, trim.End-1, payload)
				}
			}
			for _, trim := range trims {
				log.Trimmed(trim)
			}
			search.Complete = true
			err := r.settle(log, map[int]*finalread.Search{0: search})
			search.ApplyTo(&a)
			if f := a.FinalRead; f.Removed != tt.removed || f.Unknown != tt.unknown || a.Unaccounted != tt.lost ||
				errors.Is(err, driver.ErrUnknown) != (tt.unknown > 0) {
				t.Errorf("%s: %+v, %d lost, error %v; want %d removed, %d unknown, %d lost", name, *f, a.Unaccounted, err, tt.removed, tt.unknown, tt.lost)
			}
		})
	}
}

func TestHistoryOfADayStaysBounded(t *testing.T) {
	const rate, slack = 10, 8 * 10
	var h publishHistory
	start := time.Now()
	for n := range int64(86_400 * rate) {
		h.note(start.Add(time.Duration(n)*time.Second/rate), n)
	}
	for second := int64(0); second < 86_000; second += 37 {
		if got := h.publishedBy(start.Add(time.Duration(second) * time.Second)); got < second*rate || got > second*rate+slack || len(h) > 32768 {
			t.Fatalf("at most %d messages after %d s, by %d moments", got, second, len(h))
		}
	}
}
