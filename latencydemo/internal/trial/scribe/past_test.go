package scribe

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/machine/meters"
	"felix/internal/machine/serverstats"
	"felix/internal/small/thin"
	_ "felix/internal/testkit/hermetic"
)

// The readings of a day fit into about a thousand of even length.
func TestReadingsOfADayStayFew(t *testing.T) {
	const each, day = int64(time.Second), int64(24 * time.Hour)
	var p past
	for end := each; end <= day; end += each {
		r := meters.NewReading(end-each, end)
		r.ServerCPUNs, r.ServerRSSBytes = each/4, end/each
		p.addUsage(&Status{Readings: []meters.Reading{r}})
	}
	all := p.readings
	var sum [2]int64
	for _, r := range all {
		if sum[0], sum[1] = sum[0]+r.Ns, sum[1]+r.ServerCPUNs; r.Ns > day/100 {
			t.Fatalf("a reading of %v", time.Duration(r.Ns))
		}
	}
	if diff := cmp.Diff([2]int64{day, day / 4}, sum); diff != "" || len(all) > thin.Usual/int(thin.Outline) || all[len(all)-1].ServerRSSBytes != day/each {
		t.Errorf("%d readings, with time and CPU time (-want +got):\n%s", len(all), diff)
	}
}

func TestServerUseIsUnknownUnlessItWasSeen(t *testing.T) {
	sample := func(atNs, cpuNs, rssBytes int64) serverstats.Sample {
		return serverstats.Sample{End: atNs, Ns: 10, ServerCPUNs: cpuNs, ServerRSSBytes: rssBytes}
	}
	const five, seven int64 = 5, 7
	for name, tt := range map[string]struct {
		samples serverstats.Series
		want    serverUse
	}{
		"seen":            {serverstats.Series{sample(110, five, five), sample(120, five, seven)}, serverUse{cpus: new(0.5), rssBytes: new(seven)}},
		"only earlier":    {serverstats.Series{sample(90, five, five), sample(100, five, five)}, serverUse{}},
		"only for a part": {serverstats.Series{sample(110, five, five), serverstats.Gap(110, 120)}, serverUse{}},
	} {
		if diff := cmp.Diff(tt.want, useIn(tt.samples, 100, 130), cmp.AllowUnexported(serverUse{})); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
