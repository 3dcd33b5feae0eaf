package other

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
)

func TestTimeoutsOfAFaultAllowForTheLink(t *testing.T) {
	values := []string{"1s", "2s", "10s", "0", "on"}
	for rtt, want := range map[time.Duration][]string{
		0:                      values,
		300 * time.Millisecond: values,
		600 * time.Millisecond: {"2s", "2s", "10s", "0", "on"},
		time.Second:            {"3s", "3s", "10s", "0", "on"},
	} {
		var o otherSystem
		o.trial.Case.Fault, o.trial.Case.Link.RTT = workload.Fault{At: time.Second}, rtt
		var got []string
		for _, value := range values {
			chosen, _ := o.defaultOf(driver.Setting{Fault: value})
			got = append(got, chosen)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("rtt=%v (-want +got):\n%s", rtt, diff)
		}
	}
}
