package clients

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
)

// fadingNode answers so many looks.
type fadingNode struct{ answers int }

func (n *fadingNode) Look(context.Context) (driver.Look, error) {
	if n.answers--; n.answers < 0 {
		return driver.Look{}, errors.New("silence")
	}
	return driver.Look{Rooms: []driver.Room{{Name: "memory"}}}, nil
}

func (*fadingNode) Close() {}

func TestSilentNodeIsNotTakenForRoomy(t *testing.T) {
	for name, tt := range map[string]struct {
		answers int // of the second node
		fault   workload.Fault
		want    []string // the rooms, doubts and error of the second look
	}{
		"answers":       {answers: 2, want: []string{"memory", "memory at b"}},
		"never answers": {want: []string{"memory", "the load harms others at b, because that node does not answer"}},
		"falls silent":  {answers: 1, want: []string{"b: silence"}},
		"is killed":     {1, workload.Fault{At: time.Second, Run: "true"}, []string{"memory"}},
	} {
		nodes := map[string]*fadingNode{"a": {2}, "b": {tt.answers}}
		server := &driver.Server{Addr: "a", Spare: []*driver.Server{{Addr: "b"}}}
		survey := SurveyEach(&driver.Trial{Case: driver.Case{Fault: tt.fault}}, server, func(s *driver.Server) driver.Survey { return nodes[s.Addr] })
		if _, err := survey.Look(t.Context()); err != nil {
			t.Fatal(err)
		}
		look, err := survey.Look(t.Context())
		got := append(phrase.Each(look.Rooms, func(r driver.Room) string { return r.Name }), look.Doubts...)
		if err != nil {
			got = append(got, err.Error())
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
