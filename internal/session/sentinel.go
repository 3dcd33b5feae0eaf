package session

import (
	"hash/crc32"
	"net"
	"net/netip"
	"runtime"
	"sync"
	"time"

	"felix/internal/runrecord"
	"felix/internal/verdict"
)

// sentinelReading is the result of two short speed tests of the machine, taken just before a trial. The tests
// run in the controlling process and use only the standard library, so no commit under test can affect them. If
// the readings differ between the trials of two commits, the machine has changed, not the code.
type sentinelReading struct {
	startedAt           time.Time
	duration            time.Duration
	cpuRoundsPerSec     float64 // passes over a block of data; 0 = not measured
	loopbackBytesPerSec float64 // UDP traffic, summed over both directions; 0 = not measured
	err                 error   // why the loopback test failed
}

// SentinelTime is the default duration of each of the two tests. It is short compared with a trial,
// and long compared with a scheduler time slice.
const SentinelTime = 250 * time.Millisecond

// runSentinel probes the CPU and then the loopback interface, for d each. It does nothing if d is 0.
func runSentinel(d time.Duration) sentinelReading {
	if d <= 0 {
		return sentinelReading{}
	}
	r := sentinelReading{startedAt: time.Now()}
	r.cpuRoundsPerSec = probeCPU(d)
	r.loopbackBytesPerSec, r.err = probeLoopback(d)
	r.duration = time.Since(r.startedAt)
	return r
}

// record converts the reading to a Record, labelled with the workload c of the trial that follows.
// Its Kind distinguishes the record from the records of trials.
func (s sentinelReading) record(c runrecord.Case, host runrecord.Host) *runrecord.Record {
	r := newRecord(s.startedAt, s.duration)
	r.Kind = verdict.SentinelKind
	r.Case = c
	r.Host = host
	r.Valid = s.err == nil
	r.SizeGrade = "n/a"
	r.Build = runrecord.Build{Source: "none", Optimized: true}
	// A Record has no fields for machine speeds, so the two speeds borrow the delivery rates.
	// Package verdict reads them from there.
	if s.cpuRoundsPerSec > 0 {
		r.Rates.DeliveredMsgsPerSec = &s.cpuRoundsPerSec
	}
	if s.loopbackBytesPerSec > 0 {
		r.Rates.DeliveredBytesPerSec = &s.loopbackBytesPerSec
	}
	if s.err != nil {
		text := "sentinel: " + s.err.Error()
		r.Error = &text
		r.Invalidate(runrecord.CodeBenchFailed.Reason("%s", text))
	}
	return r
}

// sentinelBlockBytes is the size of the block that probeCPU works on. The block fits into the L2
// cache, as a broker's hot data does.
const sentinelBlockBytes = 64 << 10

// probeCPU returns how many times per second the CPU can scramble and checksum a block. The work
// mixes arithmetic, loads and stores, and each round depends on the result of the previous round.
func probeCPU(d time.Duration) float64 {
	const (
		roundsPerClockRead = 4 // keeps the cost of reading the clock small

		// A linear congruential generator supplies the bytes to scramble with.
		lcgMultiplier = 1664525
		lcgIncrement  = 1013904223
	)
	block := make([]byte, sentinelBlockBytes)
	for i := range block {
		block[i] = byte(i * 31) // arbitrary content
	}
	rounds, sum := 0, uint32(0)
	began := time.Now()
	for time.Since(began) < d {
		for range roundsPerClockRead {
			x := sum | 1
			for i := 0; i+4 <= len(block); i += 4 {
				x = x*lcgMultiplier + lcgIncrement
				block[i] ^= byte(x >> 24)
			}
			sum = crc32.ChecksumIEEE(block) ^ x
			rounds++
		}
	}
	runtime.KeepAlive(sum) // otherwise the compiler could optimise the work away
	return float64(rounds) / time.Since(began).Seconds()
}

const (
	sentinelDatagramBytes = 1200 // the size of a QUIC packet
	sentinelBufferBytes   = 2048 // read buffer, larger than any datagram sent
)

// probeLoopback measures the throughput of a ping-pong between two local UDP sockets. It exercises
// system calls, wake-ups and the kernel's loopback interface, which also account for most of a
// trial's time.
func probeLoopback(d time.Duration) (bytesPerSec float64, err error) {
	server, err := listenLoopback()
	if err != nil {
		return 0, err
	}
	var echoing sync.WaitGroup
	echoing.Go(func() { echo(server) })
	defer echoing.Wait()
	defer server.Close() // ends echo
	client, err := listenLoopback()
	if err != nil {
		return 0, err
	}
	defer client.Close()
	return pingPong(client, server.LocalAddr().(*net.UDPAddr).AddrPort(), d)
}

func listenLoopback() (*net.UDPConn, error) {
	return net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
}

// pingPong sends one datagram at a time to serverAddr and waits for its echo, for the duration d.
func pingPong(client *net.UDPConn, serverAddr netip.AddrPort, d time.Duration) (bytesPerSec float64, err error) {
	deadline := time.Now().Add(d + 2*time.Second) // a lost datagram must not block the client for ever
	if err := client.SetDeadline(deadline); err != nil {
		return 0, err
	}
	buf := make([]byte, sentinelBufferBytes)
	totalBytes := 0
	began := time.Now()
	for time.Since(began) < d {
		n, err := client.WriteToUDPAddrPort(buf[:sentinelDatagramBytes], serverAddr)
		if err != nil {
			return 0, err
		}
		if _, _, err := client.ReadFromUDPAddrPort(buf); err != nil {
			return 0, err
		}
		totalBytes += 2 * n // there and back
	}
	return float64(totalBytes) / time.Since(began).Seconds(), nil
}

// echo sends each datagram back until the socket is closed or fails.
func echo(c *net.UDPConn) {
	buf := make([]byte, sentinelBufferBytes)
	for {
		n, from, err := c.ReadFromUDPAddrPort(buf)
		if err != nil {
			return
		}
		if _, err := c.WriteToUDPAddrPort(buf[:n], from); err != nil {
			return
		}
	}
}
