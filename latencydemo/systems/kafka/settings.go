package kafka

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"felix/internal/small/quantity"
	"felix/latencydemo/driver"
)

// Names of the settings, and of the facts that Inspect adds to them.
const (
	setAcks        = "acks"
	setIdempotence = "idempotence"
	setInFlight    = "max_in_flight"
	setLinger      = "linger"
	setBatchSize   = "batch_size"
	setRequestSize = "request_size"
	setCompression = "compression"
	setReplicas    = "replicas"
	setMinInSync   = "min.insync.replicas"
	setFlush       = "flush"
	setMaxBytes    = "max_bytes"
	setSASL        = "sasl"
	setClientID    = "client_id"
	setBuffer      = "buffer_size"
	setLevel       = "compression_level"
	setPartitioner = "partitioner"
	setRetries     = "retries"
	setTopicConfig = "topic_config"

	setFetchBytes     = "fetch_size"
	setFetchTotal     = "fetch_total"
	setFetchMin       = "fetch_min"
	setFetchWait      = "fetch_wait"
	setIsolation      = "isolation"
	setCheckCRCs      = "check_crcs"
	setRack           = "rack"
	setAssignor       = "assignor"
	setHeartbeat      = "heartbeat"
	setCommitInterval = "commit_interval"

	setRequestTimeout   = "request_timeout"
	setProduceTimeout   = "produce_timeout"
	setDeliveryTimeout  = "delivery_timeout"
	setSessionTimeout   = "session_timeout"
	setRebalanceTimeout = "rebalance_timeout"
	setIdleTimeout      = "conn_idle_timeout"
	setMetadataAge      = "metadata_age"

	factFileSystem = "file_system"
	factBrokers    = "brokers"
	factRetention  = "retention"
	factMaxBatch   = "max.message.bytes"
)

// Values that several settings have.
const (
	auto       = "auto"
	none       = "none"
	roundRobin = "round_robin"
)

// usualClientID is the name of all clients. Kafka matches a quota by the whole name, and lets any number of clients share one.
const usualClientID = "latencydemo"

// byCRC32 is the partitioner that is sticky too, but hashes keys as librdkafka does by default.
const byCRC32 = "crc32"

// javaNames are the names and values that Kafka's own clients and topics have for the settings.
var javaNames = map[string]string{
	"acks=-1":                               setAcks + "=all",
	"enable.idempotence":                    setIdempotence + "=*",
	"enable.idempotence=true":               setIdempotence + "=on",
	"enable.idempotence=false":              setIdempotence + "=off",
	"max.in.flight.requests.per.connection": setInFlight + "=*",
	"linger.ms":                             setLinger + "=*ms",
	"linger.ms=0":                           setLinger + "=0s",
	"batch.size":                            setBatchSize + "=*",
	"max.request.size":                      setRequestSize + "=*",
	"compression.type":                      setCompression + "=*",
	"buffer.memory":                         setBuffer + "=*",
	"max.partition.fetch.bytes":             setFetchBytes + "=*",
	"flush.messages":                        setFlush + "=*",
	"request.timeout.ms":                    setProduceTimeout + "=*ms",
	"delivery.timeout.ms":                   setDeliveryTimeout + "=*ms",
	"fetch.max.bytes":                       setFetchTotal + "=*",
	"fetch.min.bytes":                       setFetchMin + "=*",
	"fetch.max.wait.ms":                     setFetchWait + "=*ms",
	"isolation.level":                       setIsolation + "=*",
	"check.crcs":                            setCheckCRCs + "=*",
	"check.crcs=true":                       setCheckCRCs + "=on",
	"check.crcs=false":                      setCheckCRCs + "=off",
	"client.id":                             setClientID + "=*",
	"client.rack":                           setRack + "=*",
	"heartbeat.interval.ms":                 setHeartbeat + "=*ms",
	"auto.commit.interval.ms":               setCommitInterval + "=*ms",
	"session.timeout.ms":                    setSessionTimeout + "=*ms",
	"max.poll.interval.ms":                  setRebalanceTimeout + "=*ms",
	"connections.max.idle.ms":               setIdleTimeout + "=*ms",
	"metadata.max.age.ms":                   setMetadataAge + "=*ms",
}

func (system) Settings() []driver.Setting {
	settings := []driver.Setting{
		{Name: setAcks, Default: "all", Values: []string{"0", "1", "all"}, Help: "replicas that must have a message before its ack"},
		{Name: setIdempotence, Default: auto, Values: []string{auto, "on", "off"}, Help: "whether retries are deduplicated; auto: with acks=all"},
		{Name: setInFlight, Default: auto, Help: "unanswered requests to a broker; auto: 5 with idempotence, else 1"},
		{Name: setLinger, Default: "0s", Help: "how long a producer waits to fill a record batch"},
		{Name: setBatchSize, Default: "1MB", Help: "largest record batch, before compression"},
		{Name: setRequestSize, Default: auto, Help: "largest produce request; auto: 1MiB, or one record batch"},
		{Name: setCompression, Default: none, Values: []string{none, "gzip", "snappy", "lz4", "zstd"}, Help: "codec of the producers"},
		{Name: setLevel, Default: auto, Help: "level of gzip, lz4 or zstd, as Java counts it"},
		{Name: setPartitioner, Default: "sticky", Values: []string{"sticky", roundRobin, byCRC32}, Help: "to which partition a message goes"},
		{Name: setRetries, Default: auto, Help: "how often a producer sends a record batch again; auto: until delivery_timeout"},
		{Name: setBuffer, Default: auto, Help: "what a producer holds without an ack; auto: 32MiB, and 1GiB for all"},
		{Name: setFetchBytes, Default: auto, Help: "what a consumer fetches of a partition at once; auto: at most 4MiB"},
		{Name: setFetchTotal, Default: auto, Help: "what a consumer fetches of a broker at once; auto: as of a partition"},
		{Name: setFetchMin, Default: "1", Help: "bytes for which a broker waits before it answers a fetch"},
		{Name: setFetchWait, Default: "500ms", Help: "how long a broker waits for fetch_min bytes"},
		{
			Name: setIsolation, Default: readUncommitted, FarEnd: readCommitted, Values: []string{readUncommitted, readCommitted},
			Help: "what consumers see of transactions",
		},
		{Name: setCheckCRCs, Default: "on", Values: []string{"on", "off"}, Help: "whether consumers verify the checksum of a record batch"},
		{Name: setRack, Default: none, Help: "rack of the consumers, which lets them fetch from a replica there"},
		{
			Name: setAssignor, Default: assignRange, Values: []string{assignRange, roundRobin, assignSticky, assignCooperative},
			Help: "how a group divides the partitions",
		},
		{Name: setHeartbeat, Default: auto, Help: "time between the heartbeats of a member; auto: 1s, or 3s for over 100 consumers"},
		{Name: setCommitInterval, Default: "5s", Help: "time between the commits of a member"},
		{Name: setReplicas, Default: auto, Help: "replication factor of new topics; auto: the server's"},
		{Name: setMinInSync, Default: auto, Help: "fewest replicas that acks=all accepts; auto: the server's"},
		{Name: setFlush, Default: auto, Help: "never, always (before each ack), or every N messages; auto: the server's"},
		{Name: setMaxBytes, Default: auto, Help: "what all new topics retain together, as 10GiB, or none"},
		{Name: setTopicConfig, Default: none, Help: "further properties of new topics, as retention.ms=600000,segment.ms=60000"},
		{Name: setSASL, Default: auto, Values: []string{auto, saslPlain, saslSCRAM256, saslSCRAM512}, Help: "mechanism of the login"},
		{Name: setClientID, Default: usualClientID, Help: "name of the clients, by which a server may set quotas"},
		{Name: setRequestTimeout, Default: auto, Help: "wait beyond the time that another request grants; auto: produce_timeout"},
		{Name: setProduceTimeout, Default: "30s", Fault: "10s", Help: "how long a producer waits for an answer"},
		{Name: setDeliveryTimeout, Default: "2m", Help: "how long a producer retries a message"},
		{Name: setSessionTimeout, Default: "45s", Help: "silence after which a group expels a member"},
		{Name: setRebalanceTimeout, Default: "5m", Help: "how long a group waits for its members to join again"},
		{Name: setIdleTimeout, Default: "9m", Help: "how long a client keeps a connection that it does not use"},
		{Name: setMetadataAge, Default: "5m", Help: "how often a client asks for the leaders without a reason"},
	}
	for i := range settings {
		settings[i].ByClient = true // the bench creates the topics
	}
	return settings
}

// producerConfig holds the settings of the producers, with "auto" resolved.
type producerConfig struct {
	acks         string
	idempotent   bool
	inFlight     int
	linger       time.Duration
	batchBytes   int // has room for the largest message
	requestBytes int // has room for a record batch
	buffer       int64
	codec        kgo.CompressionCodec
	retries      int
}

const (
	idempotentInFlight = 5         // the most that the protocol allows
	mostInFlight       = 1_000_000 // the default of librdkafka
	batchHeaders       = 256       // more than the headers of a record batch and the key of one record
	batchOverhead      = 1024      // more than those and the headers of a request
)

// mayReorder reports whether a retry can overtake another request.
func (c producerConfig) mayReorder() bool { return !c.idempotent && c.inFlight > 1 && c.acks != "0" }

// batchWithinTopic returns the size of the largest record batch, once the server has told what its topics accept.
func (c producerConfig) batchWithinTopic(t *driver.Trial) int {
	limit, err := strconv.Atoi(t.Set[factMaxBatch])
	if err != nil {
		return c.batchBytes
	}
	return max(min(c.batchBytes, limit), t.Case.LargestMessage()+batchHeaders, leastBatchBytes)
}

func parseProducer(t *driver.Trial) (c producerConfig, err error) {
	if c.codec, err = parseCodec(t); err != nil {
		return c, err
	}
	if c.retries, err = parseRetries(t); err != nil {
		return c, err
	}
	if t.Set[setPartitioner] == roundRobin && t.Case.Keys > 0 {
		return c, errors.New("partitioner=round_robin would scatter the messages of a key: leave it out, or the keys")
	}
	c.acks = t.Set[setAcks]
	switch _, given := t.Case.SystemSet[setAcks]; {
	case t.Case.Acks != driver.AcksNone && c.acks == "0":
		return c, fmt.Errorf("acks=0 contradicts --acks %s: leave one out", t.Case.Acks)
	case t.Case.Acks == driver.AcksNone && given && c.acks != "0":
		return c, fmt.Errorf("acks=%s contradicts --acks none: leave one out", c.acks)
	case t.Case.Acks == driver.AcksNone:
		c.acks = "0"
	}
	c.idempotent = c.acks == "all" && c.retries > 0 && t.Set[setIdempotence] != "off"
	if t.Set[setIdempotence] == "on" && !c.idempotent {
		return c, errors.New("idempotence=on needs acks=all, and retries")
	}

	if c.inFlight, err = parseCount(t, setInFlight, mostInFlight); err != nil {
		return c, err
	}
	switch {
	case c.idempotent && c.inFlight > 1 && c.inFlight != idempotentInFlight:
		return c, fmt.Errorf("%s=%d needs idempotence=off; with it, want 1 or 5", setInFlight, c.inFlight)
	case c.idempotent && c.inFlight == 1 && t.Set[setCompression] == "zstd": // see producerOptions
		return c, fmt.Errorf("%s=1 with compression=zstd needs idempotence=off", setInFlight)
	case c.idempotent && c.inFlight == 0:
		c.inFlight = idempotentInFlight
	case c.inFlight == 0:
		c.inFlight = 1
	}
	if c.buffer, err = parseSize(t, setBuffer, mostSize); err != nil {
		return c, err
	}

	if c.linger, err = quantity.ParseDuration(t.Set[setLinger]); err != nil || c.linger < 0 || c.linger > longestLinger {
		return c, badValue(t, setLinger, err, "a time from 0 to 1m, such as 5ms")
	}
	size, err := quantity.ParseSize(t.Set[setBatchSize])
	forOne := t.Case.LargestMessage() + batchHeaders
	if err != nil || size < leastBatchBytes || size > int64(max(mostBatchBytes, forOne)) {
		return c, badValue(t, setBatchSize, err, "512 bytes to 16MiB")
	}
	c.batchBytes = max(int(size), forOne)
	if c.requestBytes, err = parseRequestSize(t, c.batchBytes); err != nil {
		return c, err
	}
	c.batchBytes = min(c.batchBytes, c.requestBytes)
	return c, nil
}

func parseRetries(t *driver.Trial) (int, error) {
	if t.Set[setRetries] == auto {
		return math.MaxInt, nil
	}
	n, err := quantity.ParseCount(t.Set[setRetries])
	if err != nil || n < 0 || n > math.MaxInt32 {
		return 0, badValue(t, setRetries, err, "auto, or a number from 0")
	}
	return int(n), nil
}

// parseRequestSize returns the size of the largest produce request. As in Java, a size of the user's refuses a larger message,
// and only the headers around a single message may exceed it.
func parseRequestSize(t *driver.Trial, batchBytes int) (int, error) {
	const javasDefault, librarysLimit = 1 << 20, 1 << 30
	size, err := parseSize(t, setRequestSize, mostSize)
	switch largest := t.Case.LargestMessage(); {
	case err != nil:
		return 0, err
	case size == 0:
		return max(javasDefault, batchBytes+batchOverhead), nil
	case size < int64(largest):
		return 0, badValue(t, setRequestSize, nil, fmt.Sprintf("room for a message of %d bytes", largest))
	default:
		return max(int(min(size, librarysLimit)), largest+batchOverhead), nil
	}
}

// topicConfig holds the settings of the topics. A zero leaves the choice to the server.
type topicConfig struct {
	replicas, minInSync int
	flushEvery          int64 // messages
	maxBytes            int64 // of all topics; negative for no limit
	properties          map[string]string
}

// neverFlush is Kafka's default of flush.messages.
const neverFlush = math.MaxInt64

func parseTopic(t *driver.Trial) (c topicConfig, err error) {
	if c.properties, err = parseProperties(t); err != nil {
		return c, err
	}
	if c.replicas, err = parseCount(t, setReplicas, math.MaxInt16); err != nil {
		return c, err
	}
	if c.minInSync, err = parseCount(t, setMinInSync, math.MaxInt16); err != nil {
		return c, err
	}
	switch {
	case !t.UsersServer && max(c.replicas, c.minInSync) > 1:
		return c, errors.New("more than one replica needs a cluster: name one with --broker")
	case c.replicas > 0 && c.minInSync > c.replicas && t.Case.SystemSet[setMinInSync] != "":
		return c, fmt.Errorf("%s=%d: want at most the number of replicas, %d", setMinInSync, c.minInSync, c.replicas)
	}

	switch flush := t.Set[setFlush]; flush {
	case auto:
	case "never":
		c.flushEvery = neverFlush
	case "always":
		c.flushEvery = 1
	default:
		if c.flushEvery, err = quantity.ParseCount(flush); err != nil || c.flushEvery < 1 {
			return c, badValue(t, setFlush, err, "never, always or a number of messages")
		}
	}

	switch size := t.Set[setMaxBytes]; size {
	case auto:
		c.maxBytes = automaticMaxBytes(&t.Case)
	case none:
		c.maxBytes = -1
	default:
		if c.maxBytes, err = quantity.ParseSize(size); err != nil || c.maxBytes < 1 {
			return c, badValue(t, setMaxBytes, err, "auto, none or a size such as 10GiB")
		}
		if c.maxBytes <= int64(t.Case.Backlog) {
			return c, badValue(t, setMaxBytes, nil, "more than --backlog "+t.Case.Backlog.String())
		}
	}
	return c, nil
}

// automaticMaxBytes is far more than the subscribers of a valid run fall behind.
func automaticMaxBytes(c *driver.Case) int64 { return 4<<30 + 4*int64(c.Backlog) }

// parseCount returns the value of a setting that is a number from 1 to most, or 0 for "auto".
func parseCount(t *driver.Trial, name string, most int64) (int, error) {
	if t.Set[name] == auto {
		return 0, nil
	}
	n, err := quantity.ParseCount(t.Set[name])
	if err != nil || n < 1 || n > most {
		return 0, badValue(t, name, err, fmt.Sprintf("auto, or 1 to %d", most))
	}
	return int(n), nil
}

// parseSize is like parseCount, for a number of bytes.
func parseSize(t *driver.Trial, name string, most int64) (int64, error) {
	n, err := quantity.ParseSize(t.Set[name])
	if t.Set[name] != auto && (err != nil || n < leastSize || n > most) {
		return 0, badValue(t, name, err, "auto, or 1KiB to "+quantity.FormatSize(most))
	}
	return n, nil
}

// badValue describes a setting whose value is not valid. parseErr may be nil.
func badValue(t *driver.Trial, name string, parseErr error, want string) error {
	if quantity.IsAmbiguous(parseErr) {
		return fmt.Errorf("%s=%s: %w", name, t.Set[name], parseErr)
	}
	return fmt.Errorf("%s=%s: want %s", name, t.Set[name], want)
}
