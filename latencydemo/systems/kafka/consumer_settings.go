package kafka

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"felix/internal/small/quantity"
	"felix/latencydemo/driver"
)

// Values of the setting assignor.
const (
	assignRange       = "range"
	assignSticky      = "sticky"
	assignCooperative = "cooperative_sticky"
)

// Values of the setting isolation.
const (
	readUncommitted = "read_uncommitted"
	readCommitted   = "read_committed"
)

// consumerConfig holds the settings of the consumers, with "auto" resolved.
type consumerConfig struct {
	fetchMin                   int64
	fetchWait                  time.Duration
	session, heartbeat         time.Duration
	rebalance, commit          time.Duration
	readCommitted, ignoresCRCs bool
	assignor                   string
}

func parseConsumer(t *driver.Trial) (consumerConfig, error) {
	c := consumerConfig{
		readCommitted: t.Set[setIsolation] == readCommitted, ignoresCRCs: t.Set[setCheckCRCs] == "off", assignor: t.Set[setAssignor],
	}
	var errs []error
	timeOf := func(name string) time.Duration {
		d, err := parseTime(t, name)
		errs = append(errs, err)
		return d
	}
	c.fetchWait = cmp.Or(timeOf(setFetchWait), 500*time.Millisecond)
	c.session = cmp.Or(timeOf(setSessionTimeout), 45*time.Second)
	c.heartbeat = cmp.Or(timeOf(setHeartbeat), min(heartbeatInterval(t.Case.Subscribers()), c.session/3))
	c.rebalance = cmp.Or(timeOf(setRebalanceTimeout), 5*time.Minute)
	c.commit = cmp.Or(timeOf(setCommitInterval), 5*time.Second)
	if c.heartbeat > c.session {
		errs = append(errs, fmt.Errorf("%s=%s: want at most the %s, %v", setHeartbeat, t.Set[setHeartbeat], setSessionTimeout, c.session))
	}
	var err error
	if c.fetchMin, err = quantity.ParseSize(t.Set[setFetchMin]); err != nil || c.fetchMin < 1 || c.fetchMin > maxFetchBytes {
		errs = append(errs, badValue(t, setFetchMin, err, "a size such as 1 or 64KiB"))
	}
	for _, name := range []string{setFetchBytes, setFetchTotal} {
		_, err := parseSize(t, name, maxFetchBytes)
		errs = append(errs, err)
	}
	return c, errors.Join(errs...)
}

// fetchOptions say how a consumer asks for messages.
func (c consumerConfig) fetchOptions(t *driver.Trial) []kgo.Opt {
	ofPartition, ofBroker := fetchSizes(t)
	options := []kgo.Opt{
		kgo.FetchMaxBytes(int32(ofBroker)),
		kgo.FetchMaxPartitionBytes(int32(ofPartition)),
		kgo.FetchMinBytes(int32(c.fetchMin)),
		kgo.FetchMaxWait(c.fetchWait),
	}
	if c.readCommitted {
		options = append(options, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	if c.ignoresCRCs {
		options = append(options, kgo.DisableFetchCRCValidation())
	}
	if rack := t.Set[setRack]; rack != none {
		options = append(options, kgo.Rack(rack))
	}
	return options
}

// memberOptions say how a consumer behaves in its group.
func (c consumerConfig) memberOptions() []kgo.Opt {
	balancers := map[string]func() kgo.GroupBalancer{
		assignRange: kgo.RangeBalancer, roundRobin: kgo.RoundRobinBalancer,
		assignSticky: kgo.StickyBalancer, assignCooperative: kgo.CooperativeStickyBalancer,
	}
	return []kgo.Opt{
		kgo.Balancers(balancers[c.assignor]()),
		kgo.SessionTimeout(c.session),
		kgo.HeartbeatInterval(c.heartbeat),
		kgo.RebalanceTimeout(c.rebalance),
		kgo.AutoCommitInterval(c.commit),
	}
}
