package mqtt

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestDropWatchCountsFromItsStart(t *testing.T) {
	first, second, third := message{sysUptime, "110 seconds"}, message{sysUptime, "121 seconds"}, message{sysUptime, "132 seconds"}
	count := func(n string) message { return message{sysDropped, n} }
	rate := func(n string) message { return message{sysDropRate, n} }
	for name, tt := range map[string]struct {
		told []message
		want uint64
	}{
		"unchanged":            {[]message{count("70"), first, second}, 0},
		"retained":             {[]message{count("70"), first, second, count("100")}, 30},
		"expired":              {[]message{first, second, rate("913.69"), count("1070"), third, count("1075")}, 1005},
		"expired a moment ago": {[]message{rate("100.00"), first, second, rate("996.94"), count("1400")}, 1000},
		"expired, and no rate": {[]message{first, second, count("30")}, 30},
		"no number":            {[]message{count("70"), first, second, count("many")}, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var w dropWatch
			for _, m := range tt.told {
				time.Sleep(time.Second)
				w.take([]byte(m.topic), []byte(m.payload))
			}
			if got, age := w.Dropped(); got != tt.want || age < renewalTime {
				t.Errorf("%s: %d drops until %v ago, want %d and the age of a complete renewal", name, got, age, tt.want)
			}
		})
	}
}
