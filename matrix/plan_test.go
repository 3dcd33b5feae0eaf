//go:build unix

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"felix/internal/testkit/racetest"
)

func TestADryRunForeseesTheSession(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	bin := filepath.Join(b.dir, "latencydemo") // only under this name does the fake tell its guarantees
	if err := os.Symlink(executable(t), bin); err != nil {
		t.Fatal(err)
	}
	const rabbit = "ab --system rabbitmq --head-set system.queue_type=quorum --rate 1000 --unequal --budget 90s"
	const flood = " --fanout 0 --total 10000 --batch 64"
	for _, tt := range []struct {
		args string
		code int
		says string
	}{
		{rabbit, 0, `budget 1m30s may be too short: the trials that are needed take about 2m`},
		{rabbit + " --broker amqp://127.0.0.1:1", 0, `at least 6 pairs(?s:.*)duration +about \d\ds`},
		{"ab --base-set system=nats --head-set system=jetstream --rate 1000", 2, "unequal guarantees"},
		{"ab --base-set system=nats --head-set system=jetstream --rate 1000 --unequal", 0, "duration"},
		{"run --grid quick --system nats --fanout 0 --total 10000", 2, "total 10000 is undersized: its .* MB fit into buffers"},
		{"aa --system nats" + flood, 2, "undersized"},
		{"run --system nats --allow-undersized" + flood, 0, "trials"},
		{"run --system nats --payload 64KiB" + flood, 0, "trials"},
		{"run --system jetstream" + flood, 0, "warning: .* is undersized above 5000 msg/s"},
	} {
		b.want(tt.code, tt.says, append(strings.Fields(tt.args), "--dry-run", "--bin", bin)...)
	}
}
