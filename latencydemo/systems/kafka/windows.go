package kafka

import (
	"cmp"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"felix/latencydemo/driver"
)

// recordOverhead is what the library and a batch keep for each message.
const recordOverhead = 256

// bufferOf returns how many bytes a producer holds without an outcome.
func bufferOf(t *driver.Trial, c producerConfig) int64 {
	const javasDefault, ofAll = 32 << 20, 1 << 30
	return cmp.Or(c.buffer, int64(min(javasDefault, ofAll/t.Case.PubConns)))
}

// fetchSizes returns how many bytes a consumer asks for at once. One response is being delivered while the next one waits. A
// consumer that is paused fetches no further.
func fetchSizes(t *driver.Trial) (ofPartition, ofBroker int64) {
	given, _ := parseSize(t, setFetchBytes, maxFetchBytes) // Promise has checked the settings
	total, _ := parseSize(t, setFetchTotal, maxFetchBytes)
	room := int64(t.InboxBytes() / 2)
	ofBroker = cmp.Or(total, max(given, room))
	return min(cmp.Or(given, room), ofBroker), ofBroker
}

// Windows implements driver.Windowed. A client has requests under way to each broker, with one record batch of each partition.
func (system) Windows(t *driver.Trial) []driver.ClientWindow {
	c := &t.Case
	config, _ := parseProducer(t)                  // Promise has checked the settings
	brokers, _ := strconv.Atoi(t.Set[factBrokers]) // a single one has no such fact
	leadersOf := func(partitions int) int64 { return int64(min(max(1, brokers), partitions)) }
	var windows []driver.ClientWindow
	if config.acks != "0" {
		producers := min(c.PubConns, c.Publishers)
		partitions := c.PartitionCount() * min(c.Streams, ceilDiv(c.Publishers, producers)*len(c.StreamsOf(0)))
		requests := driver.ClientWindow{Setting: setRequestSize, Bytes: leadersOf(partitions) * int64(config.requestBytes), Count: producers}
		if batches := int64(partitions) * int64(config.batchBytes); batches < requests.Bytes {
			requests.Setting, requests.Bytes = setBatchSize, batches
		}
		if requests.Bytes *= int64(config.inFlight); config.inFlight < idempotentInFlight {
			requests.Setting = setInFlight
		}
		buffered := max(int64(c.Batch), bufferOf(t, config)/int64(c.MessageBytes()+recordOverhead))
		windows = append(windows, requests, driver.ClientWindow{Setting: setBuffer, Messages: buffered, Count: producers})
	}
	if consumers := c.Groups() * min(c.Members(), c.PartitionCount()); consumers > 0 {
		ofPartition, ofBroker := fetchSizes(t)
		partitions := ceilDiv(c.PartitionCount(), c.Members())
		setting := setFetchBytes
		if t.Set[setFetchTotal] != auto && leadersOf(partitions)*ofBroker <= int64(partitions)*ofPartition {
			setting = setFetchTotal
		}
		windows = append(windows, driver.ClientWindow{
			Setting: setting, Receiving: true, Count: consumers,
			// A broker sends the first record batch whatever its size.
			Bytes: max(min(int64(partitions)*ofPartition, leadersOf(partitions)*ofBroker), int64(config.batchBytes)),
		})
	}
	return append(windows, lingers(t)...)
}

// lingers returns the settings that make messages wait for a full batch. With compression, that takes more messages.
func lingers(t *driver.Trial) (windows []driver.ClientWindow) {
	const batchHeader, recordHeader = 61, 9 // bytes in the log; the second varies a little
	producer, _ := parseProducer(t)         // Promise has checked the settings
	consumer, _ := parseConsumer(t)
	record := t.Case.MessageBytes() + recordHeader
	if producer.linger > 0 { // a batch is full once a further message does not fit
		windows = append(windows, driver.ClientWindow{
			Setting: setLinger, Linger: producer.linger, FullAt: int64(producer.batchBytes/record + 1), Count: 1,
		})
	}
	if consumer.fetchMin > batchHeader && t.Case.Groups() > 0 {
		fullAt := ceilDiv(int(consumer.fetchMin), record+batchHeader/t.Case.Batch)
		if t.Set[setCompression] != none {
			fullAt = max(fullAt, 2)
		}
		if fullAt > 1 && t.Case.Keys > 0 { // the members fill their fetches side by side
			fullAt *= min(t.Case.Members(), t.Case.PartitionCount(), t.Case.Keys)
		}
		windows = append(windows, driver.ClientWindow{Setting: setFetchMin, Receiving: true, Linger: consumer.fetchWait, FullAt: int64(fullAt), Count: 1})
	}
	return windows
}

func ceilDiv(a, b int) int { return (a + b - 1) / b }

// roundTripHook implements kgo.HookBrokerE2E. It times the request with which every connection begins.
type roundTripHook struct{ server *driver.Server }

func (h roundTripHook) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	if key == kmsg.ApiVersions.Int16() && e2e.Err() == nil {
		h.server.NoteRoundTrip(e2e.DurationE2E())
	}
}
