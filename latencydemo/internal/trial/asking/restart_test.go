package asking

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/latencydemo/driver"
)

// A node is asked every 10 s. Each letter is the process that answers, and a space is no answer.
func TestRestartsInOutages(t *testing.T) {
	const second = int64(time.Second)
	outages := []Span{{From: 15 * second, To: 25 * second}, {From: 55 * second, To: 56 * second}}
	type result struct {
		First, Second *bool
		Believed      bool
	}
	yes, no := new(true), new(false)
	for processes, want := range map[string]result{
		"aa aaaaa": {no, no, true},
		"aa bbbbb": {yes, no, true},
		"aa bbbcc": {yes, yes, true},
		"aa aaa":   {no, nil, true},
		"aa babab": {nil, nil, false},
	} {
		var l ledger
		for i, process := range processes {
			if at := int64(i) * 10 * second; process != ' ' {
				l.add(answer{driver.SelfReport{Process: string(process), Resident: 1}, Span{From: at, To: at}, at})
			}
		}
		h := Heard{Accounts: []Account{l.Account}, Nodes: 1, Outages: outages}
		got := result{h.Restarted(outages[0]), h.Restarted(outages[1]), len(h.Tell(Span{To: 70 * second}, 0).Samples) > 0}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%q (-want +got):\n%s", processes, diff)
		}
	}
}
