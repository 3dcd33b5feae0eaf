package session

import (
	"hash/crc32"
	"net"
	"runtime"
	"sync"
	"time"

	"felix/internal/runrecord"
	"felix/internal/verdict"
)

// sentinelReading is the speed of the machine just before a trial. The program that starts the trials measures it itself, with
// only the standard library, so no commit under test can change it. If the speed differs between the trials of two commits,
// the machine has changed and not the code.
type sentinelReading struct {
	at        time.Time
	took      time.Duration
	cpuRounds float64 // per second, each over one block of data; 0 = not measured
	loopback  float64 // bytes per second, both directions together; 0 = not measured
	err       error
}

// SentinelTime is the usual duration of each of the two probes. It is short beside a trial and long beside a scheduler's time
// slice.
const SentinelTime = 250 * time.Millisecond

// runSentinel probes the CPU and then the loopback interface, for d each. It does nothing if d is 0.
func runSentinel(d time.Duration) sentinelReading {
	if d <= 0 {
		return sentinelReading{}
	}
	r := sentinelReading{at: time.Now()}
	r.cpuRounds = probeCPU(d)
	r.loopback, r.err = probeLoopback(d)
	r.took = time.Since(r.at)
	return r
}

// sentinelBlock is the size in bytes of the data that probeCPU works on. It fits into the second-level cache, as the hot
// data of a broker does.
const sentinelBlock = 64 << 10

// probeCPU returns how many blocks the CPU can change and sum per second. The work mixes arithmetic, loads and stores, and
// each round needs the result of the round before.
func probeCPU(d time.Duration) float64 {
	block := make([]byte, sentinelBlock)
	for i := range block {
		block[i] = byte(i * 31)
	}
	rounds, sum := 0, uint32(0)
	began := time.Now()
	for time.Since(began) < d {
		for range 4 { // four rounds for each look at the clock, so that the clock costs little
			x := sum | 1
			for i := 0; i+4 <= len(block); i += 4 {
				x = x*1664525 + 1013904223 // the next pseudo-random number
				block[i] ^= byte(x >> 24)
			}
			sum = crc32.ChecksumIEEE(block) ^ x
			rounds++
		}
	}
	runtime.KeepAlive(sum) // otherwise the compiler could leave the work out
	return float64(rounds) / time.Since(began).Seconds()
}

// sentinelDatagram is the size of a QUIC packet.
const sentinelDatagram = 1200

// probeLoopback sends datagrams back and forth between two UDP sockets. This takes system calls, wake-ups and the kernel's
// loopback interface, which also take most of a trial's time.
func probeLoopback(d time.Duration) (bytesPerSec float64, err error) {
	listen := func() (*net.UDPConn, error) { return net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)}) }
	server, err := listen()
	if err != nil {
		return 0, err
	}
	var echoing sync.WaitGroup
	echoing.Go(func() { echo(server) })
	defer echoing.Wait()
	defer server.Close() // ends echo
	client, err := listen()
	if err != nil {
		return 0, err
	}
	defer client.Close()
	deadline := time.Now().Add(d + 2*time.Second) // if a datagram is lost, its reader must not wait for ever
	if err := client.SetDeadline(deadline); err != nil {
		return 0, err
	}
	to := server.LocalAddr().(*net.UDPAddr).AddrPort()
	buf := make([]byte, 2048)
	bytes := 0
	began := time.Now()
	for time.Since(began) < d {
		n, err := client.WriteToUDPAddrPort(buf[:sentinelDatagram], to)
		if err == nil {
			_, _, err = client.ReadFromUDPAddrPort(buf)
		}
		if err != nil {
			return 0, err
		}
		bytes += 2 * n // there and back
	}
	return float64(bytes) / time.Since(began).Seconds(), nil
}

// echo sends each datagram back until the socket is closed or fails.
func echo(c *net.UDPConn) {
	buf := make([]byte, 2048)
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

// record returns the reading as a record of its own, with the case of the trial that follows. Its kind keeps it apart from the
// records of trials.
func (s sentinelReading) record(c runrecord.Case, host runrecord.Host) *runrecord.Record {
	r := newRecord(s.at, s.took)
	r.Kind, r.Case, r.Host, r.Valid, r.SizeGrade = verdict.SentinelKind, c, host, s.err == nil, "n/a"
	r.Build = runrecord.Build{Source: "none", Optimized: true}
	// Package verdict reads the two speeds from these rates.
	if s.cpuRounds > 0 {
		r.Rates.DeliveredMsgsPerSec = &s.cpuRounds
	}
	if s.loopback > 0 {
		r.Rates.DeliveredBytesPerSec = &s.loopback
	}
	if s.err != nil {
		text := "sentinel: " + s.err.Error()
		r.Error, r.Reasons = &text, []string{text}
	}
	return r
}
