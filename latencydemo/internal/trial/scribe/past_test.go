package scribe

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/machine/meters"
	"felix/internal/record/store"
	_ "felix/internal/testkit/hermetic"
)

// The readings of a day fit into a few hundred of even length, and count once although each report offers them again.
func TestReadingsOfADayStayFew(t *testing.T) {
	const each, day = int64(time.Second), int64(24 * time.Hour)
	var p past
	for end := each; end <= day; end += each {
		r := meters.NewReading(end-each, end)
		r.ServerCPUNs, r.ServerRSSBytes = each/4, end/each
		p.addUsage([]meters.Reading{r, r}, nil, end)
	}
	all := p.readings.periods
	var sum [2]int64
	for _, r := range all {
		if sum[0], sum[1] = sum[0]+r.Ns, sum[1]+r.ServerCPUNs; r.Ns > day/100 {
			t.Fatalf("a reading of %v", time.Duration(r.Ns))
		}
	}
	if diff := cmp.Diff([2]int64{day, day / 4}, sum); diff != "" || len(all) > 512 || all[len(all)-1].ServerRSSBytes != day/each {
		t.Errorf("%d readings, with time and CPU time (-want +got):\n%s", len(all), diff)
	}
}

func TestServerUseIsUnknownUnlessItWasSeen(t *testing.T) {
	sample := func(atNs int64, cpuNs, rssBytes *int64) store.ReportedSample {
		return store.ReportedSample{AtNs: atNs, Ns: 10, CPUNs: cpuNs, RSSBytes: rssBytes}
	}
	five, seven := new(int64(5)), new(int64(7))
	for name, tt := range map[string]struct {
		samples []store.ReportedSample
		want    serverUse
	}{
		"seen":            {[]store.ReportedSample{sample(110, five, five), sample(120, five, seven)}, serverUse{cpus: new(0.5), rssBytes: seven}},
		"only earlier":    {[]store.ReportedSample{sample(90, five, five), sample(100, five, five)}, serverUse{}},
		"only for a part": {[]store.ReportedSample{sample(110, five, five), sample(120, nil, nil)}, serverUse{}},
	} {
		if diff := cmp.Diff(tt.want, useIn(tt.samples, 100, 130), cmp.AllowUnexported(serverUse{})); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
