package summary

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
)

// The first line said "0 lost" while 44 % had never arrived, and the longest latency was 25 ms in an outage of 4.8 s.
func TestOutageSaysWhatDidNotArrive(t *testing.T) {
	const published, inDoubt = 1000, "440 of 1000 IN DOUBT (44.0 %)"
	doubt, leftOut := regexp.MustCompile(`\d+ of \d+ IN DOUBT \(.*?\)`), regexp.MustCompile(`leaves out .*`)
	for name, tt := range map[string]struct {
		fanout, failed, cameAnyway, lost int64
		first, latency                   string
	}{
		"nothing":           {1, 0, 0, 0, "", ""},
		"in doubt":          {1, 440, 0, 0, inDoubt, "leaves out 440 of 1000 deliveries (44.0 %), which did not arrive"},
		"all came anyway":   {1, 440, 440, 0, inDoubt, ""},
		"three subscribers": {3, 440, 150, 30, inDoubt, "leaves out 1200 of 3000 deliveries (40.0 %), which did not arrive"},
		"lost":              {1, 0, 0, 10, "", "leaves out 10 of 1000 deliveries (1.0 %), which did not arrive"},
		"no subscribers":    {0, 440, 0, 0, inDoubt, "leaves out 440 of 1000 messages (44.0 %), which got no ack"},
	} {
		stop := &runrecord.Stop{Ns: 4.8e9, ClientTimeout: "ack_timeout"}
		r := &runrecord.Record{Valid: true, Fault: &runrecord.Fault{PublishStop: stop, DeliveryStop: stop, InDoubtDelivered: tt.cameAnyway}}
		r.Case.Case = workload.Case{Fanout: int(tt.fanout), NoSubscribers: tt.fanout == 0, Fault: workload.Fault{At: time.Second}}
		expected := (published-tt.failed)*tt.fanout + tt.cameAnyway
		r.Counts = runrecord.Counts{
			Published: published, Failed: map[string]int64{"timeout": tt.failed}, Expected: expected, Delivered: expected - tt.lost, Lost: tt.lost,
		}
		times := &runrecord.Distribution{N: 500, MaxNs: new(int64(25e6))}
		r.Latency.Kind, r.Latency.EndToEnd, r.Latency.AckRTT = workload.KindLatency, times, times
		for _, addLatency := range []func(*summary){(*summary).briefLatency, (*summary).latency} {
			s := &summary{Page: &display.Page{}, run: r}
			s.verdict(false)
			addLatency(s)
			first, rest, _ := strings.Cut(s.String(), "\n")
			if diff := cmp.Diff([]string{tt.first, tt.latency}, []string{doubt.FindString(first), leftOut.FindString(rest)}); diff != "" {
				t.Errorf("%s (-want +got):\n%s", name, diff)
			}
		}
	}
}

func TestPlannedStopIsShownBesideAnOutage(t *testing.T) {
	for name, outages := range map[string]*runrecord.Outages{"the fault alone": nil, "an outage too": {Count: 1}} {
		stop := &runrecord.Stop{Ns: 4.8e9}
		r := &runrecord.Record{Fault: &runrecord.Fault{PublishStop: stop, DeliveryStop: stop}, Outages: outages}
		r.Case.Case = workload.Case{Fanout: 1, Fault: workload.Fault{At: time.Second}}
		r.Counts = runrecord.Counts{Published: 1000, Expected: 1000, Delivered: 1000}
		s := &summary{Page: &display.Page{}, run: r}
		if s.verdict(false); !regexp.MustCompile(`do not use .*4\.80? s`).MatchString(s.String()) {
			t.Errorf("%s: the stop of 4.8 s is missing from:\n%s", name, s)
		}
	}
}
