package workload

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestACaseHasThePropertiesOfAllItsKinds(t *testing.T) {
	steps := RateProfile{{Rate: 10, Length: time.Second}, {Rate: 90, Length: time.Second}}
	for _, tt := range []struct {
		c    Case
		want Property
	}{
		{Case{}, LatencyResult},
		{Case{Batch: 64}, RateResult},
		{Case{Rate: 9, Ramp: Ramp(time.Second)}, RateResult | VaryingRate | PlannedPileUp | PlannedOverrun | LastingChange},
		{Case{System: SystemJetStream, Rate: 9, Backlog: 1e4}, RateResult | PlannedPileUp | PausedSubscribers},
		{Case{System: SystemJetStream, Backlog: 1e4}, RateResult | PreparatoryLoad | PlannedPileUp | PausedSubscribers},
		{Case{NoSubscribers: true, Rate: 9, Fault: Fault{At: time.Second}}, PlannedOutage | LastingChange | NoDeliveries | EndAtPublishers},
		{Case{Reply: true, RateProfile: steps}, LatencyResult | VaryingRate | CyclingRate | PublishingSubscribers | EndAtPublishers},
		{Case{IdleConns: 3}, LatencyResult},
		{Case{IdleConns: 3, ConnectRate: 9}, TimedConnects},
		{Case{Batch: 64, Churn: 9}, RateResult | TimedConnects | PassingClients},
	} {
		c, err := tt.c.Resolve()
		if err != nil {
			t.Fatal(err)
		}
		var got Property
		for p := Property(1); p != 0; p <<= 1 {
			if Has(&c, p) {
				got |= p
			}
		}
		if got != tt.want {
			t.Errorf("%s: properties %b, want %b", c.Key(), got, tt.want)
		}
	}
}

func TestClientsThatKindsAdd(t *testing.T) {
	type added struct{ Replies, CrowdAtStart, MostOfCrowd int }
	for _, tt := range []struct {
		c    Case
		want added
	}{
		{Case{Fanout: 3}, added{}},
		{Case{Fanout: 3, Reply: true}, added{Replies: 3}},
		{Case{IdleConns: 5}, added{CrowdAtStart: 5, MostOfCrowd: 5}},
		{Case{IdleConns: 5, Churn: 9}, added{CrowdAtStart: 5, MostOfCrowd: 5 + MaxUnderWay}},
		{Case{IdleConns: 5, ConnectRate: 9}, added{MostOfCrowd: 5}},
		{Case{ConnectRate: 9}, added{MostOfCrowd: MaxClients}},
	} {
		got := added{RepliesPerMessage(&tt.c), CrowdConnsAtStart(&tt.c), MostCrowdConns(&tt.c)}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.c.Key(), diff)
		}
	}
}
