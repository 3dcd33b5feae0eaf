package kafka

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
)

func TestWindows(t *testing.T) {
	for _, tt := range []struct {
		settings, brokers string
		partitions        int
		want              driver.ClientWindow
	}{
		{"batch.size=16384", "", 2, driver.ClientWindow{Setting: setBatchSize, Bytes: 5 * 2 * 16384}},
		{"", "", 16, driver.ClientWindow{Setting: setRequestSize, Bytes: 5 << 20}},
		{"", "3", 16, driver.ClientWindow{Setting: setRequestSize, Bytes: 15 << 20}},
		{"acks=1", "3", 1, driver.ClientWindow{Setting: setInFlight, Bytes: 1e6}},
		{"buffer.memory=51200", "", 1, driver.ClientWindow{Setting: setBuffer, Messages: 100}},
		{"acks=0 fetch_size=1MiB", "", 2, driver.ClientWindow{Setting: setFetchBytes, Receiving: true, Bytes: 2 << 20}},
	} {
		c := caseWith(t, tt.settings)
		c.Partitions = tt.partitions
		trial := trialOf(t, c)
		trial.Set[factBrokers], tt.want.Count = tt.brokers, 1
		if got := (system{}).Windows(trial); !slices.Contains(got, tt.want) {
			t.Errorf("%+v: got %+v", tt, got)
		}
	}
}

func TestRequestSizeAndLargeMessages(t *testing.T) {
	for settings, fits := range map[string]bool{"": true, "max.request.size=1048576": false} {
		c := caseWith(t, settings)
		c.Payload = 2 << 20
		if config, err := parseProducer(trialOf(t, c)); (err == nil) != fits || fits && config.requestBytes <= c.Payload {
			t.Errorf("%q: requests of %d bytes, error %v", settings, config.requestBytes, err)
		}
	}
}

func TestTimeouts(t *testing.T) {
	for settings, want := range map[string][2]time.Duration{
		"":                           {30 * time.Second, 30 * time.Second},
		"request.timeout.ms=2000":    {2 * time.Second, 2 * time.Second},
		"request.timeout.ms=1200000": {20 * time.Minute, 15 * time.Minute},
		"request_timeout=3s":         {30 * time.Second, 3 * time.Second},
	} {
		c, err := parseTimeouts(trialOf(t, caseWith(t, settings)))
		if got := [2]time.Duration{c.produce.After, c.request.After}; err != nil || got != want {
			t.Errorf("%q: %v, error %v; want %v", settings, got, err, want)
		}
	}
}

// A marker that waited for a full fetch outlasted the check, which then blamed the user's rights.
func TestTimeoutAllowsForFullBatches(t *testing.T) {
	for settings, want := range map[string]time.Duration{
		"fetch.max.wait.ms=10000":                                      5 * time.Second,
		"fetch.max.wait.ms=10000 fetch.min.bytes=10000":                15 * time.Second,
		"fetch.max.wait.ms=10000 fetch.min.bytes=200":                  15 * time.Second, // a message fills that, but no marker
		"fetch.max.wait.ms=10000 fetch.min.bytes=10000 linger.ms=7000": 22 * time.Second,
		"linger.ms=5": 5 * time.Second,
	} {
		c := caseWith(t, settings)
		c.Topology = workload.TopologyExternal
		p, err := target.Resolve(runplan.Spec{Case: c, External: &runplan.External{Addr: "127.0.0.1:1", Stream: "latency"}})
		must(t, err)
		if p.Sizes.IdleTimeout != want {
			t.Errorf("%s: the idle timeout is %v, want %v", settings, p.Sizes.IdleTimeout, want)
		}
	}
}

func TestGivenTimeoutIsObeyedOrRefused(t *testing.T) {
	c := caseWith(t, "linger.ms=2000")
	c.Topology = workload.TopologyExternal
	for given, want := range map[time.Duration]string{
		2 * time.Second: "--idle-timeout 2s is too short: our clients wait up to 2s for a full batch",
		3 * time.Second: "3s",
		5 * time.Second: "5s",
		time.Minute:     "1m0s",
	} {
		p, err := target.Resolve(runplan.Spec{
			Case: c, Sizes: runplan.Sizes{IdleTimeout: given}, External: &runplan.External{Addr: "127.0.0.1:1", Stream: "latency"},
		})
		got := fmt.Sprint(err)
		if err == nil {
			got = p.Sizes.IdleTimeout.String()
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}
