package kafka

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

func isCompacted(topic kadm.ResourceConfig) bool {
	return strings.Contains(property(topic, "cleanup.policy"), "compact")
}

// checkFarKeys refuses a compacted far end in which the keys of the run would replace messages of others, if the middle keeps the
// keys as MirrorMaker does. Those keys are numbers. Where a topic is too long to read, any number among its keys is a reason.
func (c *cluster) checkFarKeys(ctx context.Context, t *driver.Trial, s *driver.Server, configs kadm.ResourceConfigs) error {
	var compacted []string
	for _, topic := range configs {
		if isCompacted(topic) {
			compacted = append(compacted, topic.Name)
		}
	}
	if !t.InUse || t.NearKeys == 0 || len(compacted) == 0 {
		return nil
	}
	logs, err := c.logsOf(ctx, compacted...)
	if err != nil {
		return err
	}
	const bytesToRead = 64 << 20
	budget, width := bytesToRead/int64(max(1, len(logs))), len(strconv.Itoa(t.NearKeys-1))
	for _, log := range logs {
		var example string
		at, found, err := log.search(ctx, log.start, budget, func(record *kgo.Record) bool {
			n, err := strconv.ParseUint(string(record.Key), 10, 64)
			if err != nil || record.Value == nil || clients.FromBench(s, record.Value) {
				return false
			}
			example = string(record.Key)
			return len(record.Key) == width && n < uint64(t.NearKeys)
		})
		if err != nil {
			return err
		}
		if found || at < log.end && example != "" {
			return &driver.HintError{
				Err:  fmt.Errorf("topic %s is compacted: the keys of the run could replace those of others, such as %s", log.topic, example),
				Hint: "measure a path that ends in a topic of its own",
			}
		}
	}
	return nil
}
