package kafka

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"felix/latencydemo/driver"
)

// Values that are legal in Java were refused.
func TestNearestValues(t *testing.T) {
	for _, tt := range []struct{ settings, told, want string }{
		{"batch.size=1000 linger.ms=60000", "", ""},
		{"linger.ms=100000 batch.size=0", "", "linger=1m0s batch_size=512"},
		{"batch.size=1073741824", "max.message.bytes=2000000", "batch_size=2000000"},
		{"batch.size=65536 max.request.size=4096", "", "batch_size=4096"},
		{"fetch.max.bytes=2147483647 fetch.min.bytes=0 fetch.max.wait.ms=0", "", "fetch_total=67108864 fetch_min=1 fetch_wait=10ms"},
		{"request.timeout.ms=500 connections.max.idle.ms=3600000", "", "produce_timeout=1s conn_idle_timeout=15m0s"},
	} {
		trial := trialOf(t, caseWith(t, tt.settings))
		maps.Copy(trial.Set, valuesOf(tt.told))
		used := system{}.Adjust(trial)
		if !maps.Equal(used, valuesOf(tt.want)) {
			t.Errorf("%s: the clients use %v, want %s", tt.settings, used, tt.want)
		}
		maps.Copy(trial.Set, used)
		clientOf(t, trial)
	}
}

func TestLongLingerWarns(t *testing.T) {
	for settings, want := range map[string]int{"linger.ms=1000": 0, "linger.ms=10000": 1, "linger.ms=100000": 2} {
		trial := trialOf(t, caseWith(t, settings))
		maps.Copy(trial.Set, system{}.Adjust(trial))
		if got := warnings(trial, &driver.Server{}, nil); len(got) != want {
			t.Errorf("%s: warnings %q, want %d", settings, got, want)
		}
	}
}

// clientOf returns a client that has all the settings, and connects to nothing.
func clientOf(t *testing.T, trial *driver.Trial) *kgo.Client {
	t.Helper()
	_, err := system{}.Promise(trial)
	must(t, err)
	producer, _ := parseProducer(trial) // Promise has checked both
	consumer, _ := parseConsumer(trial)
	refuse := func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }
	client, err := kgo.NewClient(slices.Concat(producerOptions(trial, producer), consumer.fetchOptions(trial), consumer.memberOptions(),
		timeoutOptions(trial, &driver.Server{}), []kgo.Opt{kgo.SeedBrokers("127.0.0.1:1"), kgo.Dialer(refuse), kgo.MetadataMinAge(50 * time.Millisecond)})...)
	must(t, err)
	t.Cleanup(client.Close)
	return client
}

func TestJavasKeysReachTheLibrary(t *testing.T) {
	client := clientOf(t, trialOf(t, caseWith(t, "batch.size=1000 retries=3 compression.type=zstd compression_level=19 "+
		"fetch.max.bytes=5000 fetch.min.bytes=99 fetch.max.wait.ms=70 isolation.level=read_committed check.crcs=false client.rack=r1 "+
		"session.timeout.ms=30000 heartbeat.interval.ms=10000 max.poll.interval.ms=300000 auto.commit.interval.ms=700 "+
		"connections.max.idle.ms=540000 metadata.max.age.ms=9000")))
	for option, want := range map[string]string{
		"ProducerBatchMaxBytes": "1000", "RecordRetries": "3", "ProducerBatchCompression": fmt.Sprint([]kgo.CompressionCodec{kgo.ZstdCompression().WithLevel(4)}),
		"FetchMaxBytes": "5000", "FetchMaxPartitionBytes": "5000", "FetchMinBytes": "99", "FetchMaxWait": "70ms", "FetchIsolationLevel": "1",
		"DisableFetchCRCValidation": "true", "Rack": "r1", "SessionTimeout": "30s", "HeartbeatInterval": "10s", "RebalanceTimeout": "5m0s",
		"AutoCommitInterval": "700ms", "ConnIdleTimeout": "9m0s", "MetadataMaxAge": "9s",
	} {
		if got := fmt.Sprint(client.OptValue(option)); got != want {
			t.Errorf("%s is %s, want %s", option, got, want)
		}
	}
}

func TestRoundRobin(t *testing.T) {
	c := caseWith(t, "partitioner=round_robin")
	c.Partitions = 3
	chooser := newStickyChooser(trialOf(t, c), producerConfig{}, 0)
	for i := range int32(7) {
		if got := chooser.next(0, 10); got != i%3 {
			t.Errorf("message %d goes to partition %d", i, got)
		}
	}
}

// Any properties come back, also those whose values have commas.
func TestTopicConfig(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	values := []string{"-1", "0.5", "0:1,1:2", "*", "a,b"}
	for range 200 {
		want, text := map[string]string{}, ""
		for i := range 1 + random.IntN(4) {
			name := fmt.Sprintf("key.%d", i)
			want[name] = values[random.IntN(len(values))]
			text += string(",+"[random.IntN(2)]) + name + "=" + want[name]
		}
		if got, err := parseProperties(trialOf(t, caseWith(t, "topic_config="+text[1:]))); err != nil || !maps.Equal(got, want) {
			t.Fatalf("%s: got %v, %v", text, got, err)
		}
	}

	trial := trialOf(t, caseWith(t, "topic_config=segment.bytes=2000000,retention.ms=60000"))
	config, err := parseTopic(trial)
	must(t, err)
	if sent := topicProperties(&trial.Case, config, 1000); *sent["segment.bytes"] != "2000000" || *sent["retention.ms"] != "60000" {
		t.Errorf("the server gets segment.bytes=%s and retention.ms=%s", *sent["segment.bytes"], *sent["retention.ms"])
	}
	for told, want := range map[string]string{
		"segment.bytes=2000000 retention.ms=60000": trial.Set[setTopicConfig],
		"segment.bytes=2000000 retention.ms=-1":    "retention.ms=-1,segment.bytes=2000000",
		"segment.bytes=2000000":                    "",
	} {
		var topic kadm.ResourceConfig
		for name, value := range valuesOf(told) {
			topic.Configs = append(topic.Configs, kadm.Config{Key: name, Value: &value})
		}
		if got := propertiesFact(trial, config.properties, kadm.ResourceConfigs{topic}); got != want {
			t.Errorf("the server tells %s: the record has %q, want %q", told, got, want)
		}
	}
}

// A server that has only some of Kafka's requests, as franz-go's kfake, was taken for a release of 2018.
func TestVersionOfAnotherServer(t *testing.T) {
	partial := kversion.Stable()
	partial.SetMaxKeyVersion(kmsg.DescribeDelegationToken.Int16(), -1)
	if got := apiVersion(partial.VersionGuess()); got != "" {
		t.Errorf("version %q, want none", got)
	}
	if got := apiVersion(kversion.V2_8_0().VersionGuess()); got != "Kafka API v2.8" {
		t.Errorf("version %q, want that of Kafka 2.8", got)
	}
}

func TestUntoldRetentionIsAssumed(t *testing.T) {
	trial := trialOf(t, caseWith(t, ""))
	trial.Unconfirmed = []string{factRetention}
	if p, err := (system{}).Promise(trial); err != nil || !strings.Contains(p.String(), "buffered (assumed)") {
		t.Errorf("guarantee %q, error %v", p.String(), err)
	}
}

func TestOutageShortensTheTimeToConnect(t *testing.T) {
	trial := trialOf(t, caseWith(t, "request_timeout=3s"))
	for due, want := range map[bool]time.Duration{false: time.Hour, true: 3 * time.Second} {
		if got := timeToConnect(trial, &driver.Server{IdleTimeout: time.Hour, FaultDue: func() bool { return due }}); got.After != want {
			t.Errorf("fault due %t: %+v, want %v", due, got, want)
		}
	}
}

// Both were refused. The CRC-32 of this key is the check value of the standard, 0xCBF43926.
func TestDefaultsOfLibrdkafka(t *testing.T) {
	const partitions = 1000
	c := caseWith(t, "partitioner=crc32 idempotence=off max_in_flight=1000000")
	c.Keys = 2
	partitioner := clientOf(t, trialOf(t, c)).OptValue(kgo.RecordPartitioner).(kgo.Partitioner)
	if got, want := partitioner.ForTopic("t").Partition(&kgo.Record{Key: []byte("123456789")}, partitions), 0xCBF43926%partitions; got != want {
		t.Errorf("partition %d, want %d", got, want)
	}
}
