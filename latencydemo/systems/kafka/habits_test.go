package kafka

import (
	"errors"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/systems/internal/systemtest"
)

// habit returns a cluster in this process, which prepare makes awkward. A run must not fail to clean up on it.
func habit(name string, prepare func(*testing.T, *kfake.Cluster), options ...kfake.Opt) systemtest.Habit {
	return systemtest.Habit{
		Name: name,
		Start: func(t *testing.T) string {
			c, _ := startFake(t, options...)
			prepare(t, c)
			return c.ListenAddrs()[0]
		},
		Edit: func(c *workload.Case) {
			c.Partitions, c.SystemSet[setHeartbeat] = 2, "100ms" // with which a group forms sooner
			if c.Batch > 1 {
				c.Acks = workload.AcksPerBatch
			}
		},
		Want: func(t *testing.T, r *runrecord.Record) {
			if left := r.AllFindings().First(finding.CodeCleanUp); left.Found() {
				t.Error(left.Text)
			}
		},
	}
}

// answers returns the fault that answers so many requests with err, or all if times is always.
func answers(key kmsg.Key, err *kerr.Error, times int) kfake.Fault {
	return kfake.Fault{Keys: []kmsg.Key{key}, Err: err, Count: times}
}

const always = -1

func with(faults ...kfake.Fault) func(*testing.T, *kfake.Cluster) {
	return func(_ *testing.T, c *kfake.Cluster) { c.Fault(faults...) }
}

// delays holds each publish back, which is how a server before Kafka 2.0 enforces a quota.
func delays(t *testing.T, c *kfake.Cluster) {
	c.ControlKey(kmsg.Produce.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		c.SleepControl(func() {
			select {
			case <-time.After(5 * time.Millisecond):
			case <-t.Context().Done():
			}
		})
		return nil, nil, false
	})
}

// hangsUp closes the connection of every tenth fetch, as a load balancer may.
func hangsUp(c *kfake.Cluster) {
	fetches := 0
	c.ControlKey(kmsg.Fetch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		if fetches++; fetches%10 != 0 {
			return nil, nil, false
		}
		c.KeepControl()
		return nil, errors.New("closed"), true
	})
}

func TestAwkwardServers(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	fixedSegments := answers(kmsg.CreateTopics, kerr.PolicyViolation, always) // Amazon MSK Serverless takes no segment.bytes
	fixedSegments.When = func(r kmsg.Request) bool {
		isSegment := func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == segmentBytes }
		return slices.ContainsFunc(r.(*kmsg.CreateTopicsRequest).Topics[0].Configs, isSegment)
	}
	fewRequests := kversion.Stable()
	fewRequests.SetMaxKeyVersion(kmsg.DescribeConfigs.Int16(), -1)
	fewRequests.SetMaxKeyVersion(kmsg.OffsetForLeaderEpoch.Int16(), -1)

	systemtest.Cross(t, caseWith(t, "").System,
		habit("late leaders and coordinators", with(
			answers(kmsg.CreateTopics, kerr.RequestTimedOut, 1), // it creates them all the same
			answers(kmsg.Metadata, kerr.UnknownTopicOrPartition, 2),
			answers(kmsg.ListOffsets, kerr.LeaderNotAvailable, 2),
			answers(kmsg.InitProducerID, kerr.CoordinatorLoadInProgress, 2),
			answers(kmsg.FindCoordinator, kerr.CoordinatorNotAvailable, 2),
		), kfake.NumBrokers(3)),
		habit("quotas", func(t *testing.T, c *kfake.Cluster) {
			delays(t, c)
			c.Fault(answers(kmsg.CreateTopics, kerr.ThrottlingQuotaExceeded, 2), answers(kmsg.DeleteTopics, kerr.ThrottlingQuotaExceeded, 2))
		}),
		habit("hidden and fixed configuration", with(answers(kmsg.DescribeConfigs, kerr.TopicAuthorizationFailed, always), fixedSegments)),
		habit("few requests", with(), kfake.MaxVersions(fewRequests)),
		habit("wants retries", func(_ *testing.T, c *kfake.Cluster) {
			hangsUp(c)
			c.Fault(answers(kmsg.Produce, kerr.NotLeaderForPartition, 1), answers(kmsg.Produce, kerr.NotEnoughReplicasAfterAppend, 2))
		}),
	)
}

// trickles answers each fetch beyond the first few messages late, and with one record batch.
func trickles(t *testing.T, c *kfake.Cluster) {
	const atOnce = 8
	isFar := func(topic kmsg.FetchRequestTopic) bool {
		return slices.ContainsFunc(topic.Partitions, func(p kmsg.FetchRequestTopicPartition) bool { return p.FetchOffset > atOnce })
	}
	c.ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fetch := r.(*kmsg.FetchRequest)
		if fetch.MaxBytes = 1; slices.ContainsFunc(fetch.Topics, isFar) {
			c.SleepControl(func() { role.Sleep(t.Context(), time.Second/2) })
		}
		return nil, nil, false
	})
}

func TestTricklingServer(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	t.Parallel()
	server := habit("", trickles)
	server.Edit = func(c *workload.Case) {
		const oneMessage = systemtest.TricklePayload * 3 / 2
		c.SystemSet[setBatchSize], c.SystemSet[setHeartbeat] = strconv.Itoa(oneMessage), "100ms"
	}
	systemtest.CrossTrickling(t, caseWith(t, "").System, server)
}
