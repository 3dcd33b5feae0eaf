package measure_test

import (
	"strings"
	"testing"

	"felix/latencydemo/internal/measure"
)

// Of 10 messages, number 2 is the one that a row is about. Negative numbers arrive with the mark of a redelivery.
func TestRedeliveriesAndDoubt(t *testing.T) {
	const reordered = "1 messages reordered"
	late, marked := []int{0, 1, 3, 4, 2, 5, 6, 7, 8, 9}, []int{0, 1, 3, 4, -2, 5, 6, 7, 8, 9}
	absent := []int{0, 1, 3, 4, 5, 6, 7, 8, 9}
	unsent := func(s *measure.Sender, b measure.Batch) { s.Unsent(b, "closed") }
	inDoubt := func(s *measure.Sender, b measure.Batch) { s.Failed(b, "connection lost") }
	refused := func(s *measure.Sender, b measure.Batch) { s.Refused(b, "full") }
	partly := func(s *measure.Sender, b measure.Batch) { s.Refused(b, "full"); s.MayArrive(b) }
	for _, tt := range []struct {
		why     string
		arrived []int
		outcome func(*measure.Sender, measure.Batch)
		failed  bool // the server
		fault   string
	}{
		{why: "late", arrived: late, failed: true, fault: reordered},
		{why: "late, but redelivered", arrived: marked, failed: true},
		{why: "a swap beside a redelivery", arrived: []int{0, 1, 3, 4, -2, 6, 5, 7, 8, 9}, failed: true, fault: reordered},
		{why: "late, but in doubt", arrived: late, outcome: inDoubt, failed: true},
		{why: "a swap beside one in doubt", arrived: []int{0, 1, 3, 4, 2, 6, 5, 7, 8, 9}, outcome: inDoubt, failed: true, fault: reordered},
		{why: "only the ack is missing", arrived: []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}, outcome: inDoubt},
		{why: "without an ack, and not there", arrived: absent, outcome: inDoubt},
		{why: "without an ack, in place of another", arrived: []int{0, 1, 2, 3, 4, 5, 6, 7, 8}, outcome: inDoubt, fault: "1 of 10 expected"},
		{why: "never sent, and there", arrived: []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}, outcome: unsent, fault: "or never sent"},
		{why: "redelivered after a failure", arrived: []int{0, 1, 2, 3, -2, 4, 5, 6, 7, 8, 9}, failed: true},
		{why: "redelivered without one", arrived: []int{0, 1, 2, 3, -2, 4, 5, 6, 7, 8, 9}, fault: "1 duplicate"},
		{why: "doubled without a mark", arrived: []int{0, 1, 2, 3, 2, 4, 5, 6, 7, 8, 9}, failed: true, fault: "1 duplicate"},
		{why: "refused in part, and there", arrived: late, outcome: partly},
		{why: "refused in part, and not there", arrived: absent, outcome: partly},
		{why: "refused in part, in place of another", arrived: []int{0, 1, 2, 3, 4, 5, 6, 7, 8}, outcome: partly, fault: "1 of 10 expected"},
		{why: "refused, and there", arrived: []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}, outcome: refused, failed: true, fault: "that were refused"},
	} {
		for _, group := range []*measure.GroupConfig{nil, {Members: 2, ByMember: true}} {
			s, all := newSender(t, 0, 1, 0), payloads(10, 0)
			s.Mark()
			for i := range all {
				b := write(s, 0, all[i:i+1], start, start)
				if s.Published(b, start); i == 2 && tt.outcome != nil {
					tt.outcome(s, b)
				}
			}
			r, err := measure.NewReceiver(measure.ReceiverConfig{ID: "a", Tag: tag, Publishers: 1, OrderPromised: true, Group: group})
			if err != nil {
				t.Fatal(err)
			}
			for _, n := range tt.arrived {
				r.SetRedelivered(n < 0)
				if n = max(n, -n); group == nil {
					r.RecordBatch(all[n:n+1], start)
				} else {
					r.RecordFrom(measure.Origin{}, all[n:n+1], start)
				}
			}
			l := measure.Account([]measure.SenderResult{s.Result()}, []measure.ReceiverResult{r.Result()}, measure.Reported{ServerFailed: tt.failed})
			l.MayLose = tt.failed
			if got := l.Faults(true).Texts(); len(got) > 1 || (len(got) == 0) != (tt.fault == "") || !strings.Contains(strings.Join(got, ""), tt.fault) {
				t.Errorf("%s, group %v: faults %q, want %q", tt.why, group, got, tt.fault)
			}
		}
	}
}
