package main

import (
	"flag"
	"io"
	"runtime"
	"time"
)

var delay = flag.Duration("delay", 0, "all that a client sends takes effect so much later, at any rate and without CPU")

var sleepUntil = func(due time.Time) { time.Sleep(time.Until(due)) }

// delayed returns a reader that has the bytes of r, each --delay after its arrival.
func delayed(r io.Reader) io.Reader {
	if *delay == 0 {
		return r
	}
	runtime.GOMAXPROCS(16) // a goroutine that sleeps in the kernel must not keep the others from their processor
	type chunk struct {
		bytes []byte
		due   time.Time
	}
	onTheirWay := make(chan chunk, 4096)
	go func() {
		defer close(onTheirWay)
		buffer := make([]byte, 64<<10)
		for {
			n, err := r.Read(buffer)
			if err != nil {
				return
			}
			onTheirWay <- chunk{append([]byte(nil), buffer[:n]...), time.Now().Add(*delay)}
		}
	}()
	arrived, w := io.Pipe()
	go func() {
		defer w.Close()
		for c := range onTheirWay {
			sleepUntil(c.due)
			_, _ = w.Write(c.bytes) // it has no reader that closes
		}
	}()
	return arrived
}
