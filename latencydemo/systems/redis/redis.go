// Package redis measures Redis's publish and subscribe, and its Streams.
package redis

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

func init() {
	driver.Register("redis", pubSub{})
	driver.Register(streamsSystem, streams{})
}

// pubSub implements driver.Driver for Redis, so that the benchmark can measure PUBLISH and SUBSCRIBE. Redis replies to
// every PUBLISH, and the reply serves as the ack.
type pubSub struct{}

// schemes have a path, which is the number of a database. All databases share their channels, so for those any will do.
var schemes = []driver.Scheme{{Name: "redis", Port: 6379, HasPath: true}, {Name: "rediss", TLS: true, Port: 6379, HasPath: true}}

func (pubSub) Describe() driver.Traits {
	return driver.Traits{Schemes: schemes, ConcurrentSubscribe: true, Subjects: true, Sibling: streamsSystem}
}

// setOutputBuffer names the setting that limits the server's output buffer per subscriber.
const setOutputBuffer = "output_buffer"

// limitKey is the parameter of the server that has that limit for each class of clients.
const limitKey = "client-output-buffer-limit"

func (pubSub) Settings() []driver.Setting {
	return []driver.Setting{{
		Name:     setOutputBuffer,
		Help:     "bytes that may wait for a subscriber before it is cut off, as HARD or 'HARD SOFT SECONDS'; 0 = no limit",
		Default:  "32mb 8mb 60",
		Lossless: "0",

		SlowReader: driver.SlowCutOff,
		ServerKey:  limitKey + " pubsub",
	}, clients.PingTimeout}
}

// Promise reports that a slow subscriber is cut off, unless its output buffer is unlimited or does not count the messages.
func (pubSub) Promise(t *driver.Trial) (runrecord.Promise, error) {
	p := runrecord.Promise{Ack: runrecord.AckReceived, SlowReader: runrecord.SlowCutOff, Batch: t.Batch()}
	if t.Case.Acks == workload.AcksNone {
		p.Ack = runrecord.AckNone
	}
	limit, err := parseLimit(t.Set[setOutputBuffer])
	if err != nil {
		return p, fmt.Errorf("%s=%s: %w", setOutputBuffer, t.Set[setOutputBuffer], err)
	}
	if limit.lowest() == 0 || escapesLimit(t, limit) {
		p.SlowReader = runrecord.SlowCatchUp
	}
	p.SlowReaderAssumed = t.Assumed(setOutputBuffer)
	if _, err := t.Timeout(clients.PingTimeout.Name); err != nil {
		return p, err
	}
	return p, clients.CheckSubConns(t)
}

// MaxBacklog stays below both limits of the output buffer, and well within the memory that is free.
func (pubSub) MaxBacklog(t *driver.Trial) int64 {
	limit, _ := parseLimit(t.Set[setOutputBuffer]) // Promise has checked it
	const shareOfFree = 8
	byLimit := float64(limit.lowest())
	byMemory := float64(bufferRoomOf(t)) / float64(shareOfFree*max(1, t.Case.Fanout*t.Case.Streams))
	return clients.PayloadWithin(t, min(cmp.Or(byLimit, byMemory), cmp.Or(byMemory, byLimit)))
}

// Serve starts a server that stores nothing on disk.
func (pubSub) Serve(t *driver.Trial, at driver.Listen) driver.Command {
	limit, _ := parseLimit(t.Set[setOutputBuffer]) // Promise has checked it
	return serverCommand(t, at, fmt.Sprintf("appendonly no\n%s pubsub %d %d %d\n", limitKey, limit.hard, limit.soft, limit.seconds))
}

// serverCommand starts a server with further lines in its configuration.
func serverCommand(t *driver.Trial, at driver.Listen, lines string) driver.Command {
	return driver.Command{
		Args:    []string{"redis-server", "redis.conf"},
		Files:   map[string]string{"redis.conf": serverConfig(t, at) + lines},
		Install: "install it with: apt-get install redis-server",
	}
}

// Tuned implements driver.Tuner.
func (pubSub) Tuned() []string { return []string{`save=""`} }

// Tuned implements driver.Tuner.
func (streams) Tuned() []string { return pubSub{}.Tuned() }

// serverConfig returns the configuration file of a server that takes no snapshots.
func serverConfig(t *driver.Trial, at driver.Listen) string {
	conf := fmt.Sprintf("bind %s\n", at.Host) +
		"protected-mode no\n" +
		"save \"\"\n" +
		fmt.Sprintf("dir %s\n", quote(at.Dir))
	const defaultMaxClients = 10_000
	if conns := runsize.DemandOf(&t.Case).Conns; conns > defaultMaxClients {
		conf += fmt.Sprintf("maxclients %d\n", conns)
	}
	if !t.TLS {
		return conf + fmt.Sprintf("port %d\n", at.Port)
	}
	return conf +
		"port 0\n" + // no unencrypted port
		fmt.Sprintf("tls-port %d\n", at.Port) +
		fmt.Sprintf("tls-cert-file %s\n", quote(at.CertFile)) +
		fmt.Sprintf("tls-key-file %s\n", quote(at.KeyFile)) +
		"tls-auth-clients no\n"
}

// quote returns text as one argument in a configuration file, where \xHH stands for any byte between double quotes.
func quote(text string) string {
	var quoted strings.Builder
	for _, c := range []byte(text) {
		if c < ' ' || c == '"' || c == '\\' {
			fmt.Fprintf(&quoted, `\x%02x`, c)
		} else {
			quoted.WriteByte(c)
		}
	}
	return `"` + quoted.String() + `"`
}

// bufferLimit is a client-output-buffer-limit. The server disconnects a client whose unsent bytes reach hard, or stay at
// soft or above for more than the given seconds. A limit of 0 is off.
type bufferLimit struct{ hard, soft, seconds uint64 }

// lowest returns the lower of the limits that are on, or 0.
func (l bufferLimit) lowest() int64 {
	return int64(min(cmp.Or(l.soft, l.hard), cmp.Or(l.hard, l.soft)))
}

// units are the units of sizes in Redis's configuration, with the binary ones first and in falling order.
var units = []struct {
	suffix string
	bytes  uint64
}{{"gb", 1 << 30}, {"mb", 1 << 20}, {"kb", 1 << 10}, {"g", 1e9}, {"m", 1e6}, {"k", 1e3}, {"b", 1}}

// parseLimit parses "HARD" or "HARD SOFT SECONDS".
func parseLimit(text string) (bufferLimit, error) {
	fields := strings.Fields(strings.ToLower(text))
	if len(fields) == 1 {
		fields = append(fields, "0", "0")
	}
	if len(fields) == 3 {
		hard, hardErr := parseSize(fields[0])
		soft, softErr := parseSize(fields[1])
		seconds, secondsErr := strconv.ParseUint(fields[2], 10, 31)
		if errors.Join(hardErr, softErr, secondsErr) == nil {
			return bufferLimit{hard, soft, seconds}, nil
		}
	}
	return bufferLimit{}, errors.New("want a size, as 32mb, or hard limit, soft limit and seconds, as '32mb 8mb 60'")
}

func parseSize(text string) (uint64, error) {
	for _, unit := range units {
		if number, found := strings.CutSuffix(text, unit.suffix); found {
			n, err := strconv.ParseUint(number, 10, 33) // so that the product has at most 63 bits
			return n * unit.bytes, err
		}
	}
	return strconv.ParseUint(text, 10, 63)
}

// String returns the shortest form that parseLimit reads.
func (l bufferLimit) String() string {
	size := func(n uint64) string {
		for _, unit := range units[:3] {
			if n > 0 && n%unit.bytes == 0 {
				return fmt.Sprint(n/unit.bytes, unit.suffix)
			}
		}
		return fmt.Sprint(n)
	}
	if l.soft == 0 {
		return size(l.hard)
	}
	return fmt.Sprintf("%s %s %d", size(l.hard), size(l.soft), l.seconds)
}
