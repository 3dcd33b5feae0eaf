package summary

import (
	"strings"
	"testing"

	"felix/internal/record/runrecord"
)

func TestSummaryStatesTheMemoryOfALongRun(t *testing.T) {
	trend := func(course runrecord.Course, doubt runrecord.Doubt) runrecord.Trend {
		return runrecord.Trend{Course: course, Doubt: doubt, From: 14e6, To: 54e6, Ns: 300e9, Parts: 10, Slope: &runrecord.Slope{PerMinute: 1e6, Most: 2e6}}
	}
	const ends = "memory 14 MB to 54 MB in 5:00, +8 MB a minute"
	for want, growth := range map[string]runrecord.Growth{
		ends + "; without 35 MB for what it still stores, it keeps growing, as with a leak (+1 MB a minute, n=10 parts)": {
			Memory: trend(runrecord.CourseGrows, ""), StoredBytes: 35e6,
		},
		ends + " (reported); undecided: the run is too short to tell whether the rise lasts (at most +2 MB a minute": {
			Memory: trend(runrecord.CourseUndecided, runrecord.DoubtShort), Reported: true,
		},
		ends + "; without 2 MB of mapped files, it has levelled off (at most +2 MB a minute, n=10 parts); a leak within a JVM's heap would not show": {
			Memory: trend(runrecord.CourseLevelsOff, ""), FileBytes: 2e6, FixedHeap: true,
		},
		ends + "; no rise is proved (at most +2 MB a minute, n=10 parts)": {Memory: trend(runrecord.CourseLevel, "")},
		"memory not judged: the bench cannot see the server's memory":     {},
		"over time p50 not judged: the case changes it on purpose":        {Latency: &runrecord.Trend{Doubt: runrecord.DoubtPlanned}},
	} {
		r := referenceRecords(t)[0]
		r.Growth = &growth
		for _, verbose := range []bool{false, true} {
			if text := printed(r, verbose); !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
				t.Errorf("got\n%s\nwant %s", text, want)
			}
		}
	}
}
