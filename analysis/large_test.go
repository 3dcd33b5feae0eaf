package main

import (
	"bytes"
	"fmt"
	"io"
	"path/filepath"
	"runtime"
	"runtime/metrics"
	"testing"
	"time"

	"felix/internal/plan/workload"
)

// writeGridOf writes a session of a grid of payloads and fanouts. The number of cases must be a multiple of 10.
func writeGridOf(t testing.TB, root string, day, cases, trials int) (dir string) {
	s := comparedSession{day: day, trials: trials, build: sampleBuild(sampleTree, false), speed: func(int, int) float64 { return 1 }}
	for i := range cases {
		c := workload.Case{Payload: 64 * (1 + i/10), Fanout: 1 + i%10}
		s.cases, s.names = append(s.cases, c), append(s.names, fmt.Sprintf("payload=%d fanout=%d", c.Payload, c.Fanout))
	}
	return s.write(t, root)
}

// BenchmarkCommands runs the commands on sessions of the usual size, and on those with ten times the trials or the cases.
func BenchmarkCommands(b *testing.B) {
	for _, size := range []struct{ cases, trials int }{{120, 5}, {120, 50}, {1200, 5}} {
		b.Run(fmt.Sprintf("%dx%d", size.cases, size.trials), func(b *testing.B) {
			root := b.TempDir()
			base, head := writeGridOf(b, root, 1, size.cases, size.trials), writeGridOf(b, root, 2, size.cases, size.trials)
			out := func(name string) string { return filepath.Join(root, name) }
			for _, args := range [][]string{
				{"table", base}, {"compare", base, head}, {"explain", base, head}, {"history", base, head},
				{"report", base, "--out", out("report.html")}, {"charts", base, "--out", out("charts")},
				{"aggregate", base, "--runs", "-"}, {"export", base, "--hlog", out("hlog")},
			} {
				b.Run(args[0], func(b *testing.B) {
					b.ReportAllocs()
					defer reportLiveHeap(b)()
					for b.Loop() {
						var stderr bytes.Buffer
						if code := run(args, io.Discard, &stderr); code == exitError {
							b.Fatal(&stderr)
						}
					}
				})
			}
		})
	}
}

// reportLiveHeap reports the most memory that a collection has found in use, until stop is called.
func reportLiveHeap(b *testing.B) (stop func()) {
	runtime.GC() // forgets the previous command
	done := make(chan struct{})
	peak := make(chan uint64)
	go func() {
		var most uint64
		live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		for tick := time.Tick(10 * time.Millisecond); ; {
			select {
			case <-tick:
				metrics.Read(live)
				most = max(most, live[0].Value.Uint64())
			case <-done:
				peak <- most
				return
			}
		}
	}()
	return func() {
		close(done)
		b.ReportMetric(float64(<-peak)/1e6, "live-MB")
	}
}
