package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/machine/sched"
	"felix/internal/plan/workload"
	"felix/internal/small/optional"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/exit"
)

// A server in Go once got half of the CPUs while Felix had all, and --procs limited no other.
func TestAServerIsLimitedOnlyOnRequest(t *testing.T) {
	racetest.Heavy(t)
	needPrograms(t, "redis-server")
	redis, _ := exec.LookPath("redis-server")
	allowed, err := sched.Affinity()
	if err != nil {
		t.Fatal(err)
	}
	// It stands in for the server, and tells what that gets.
	dir := t.TempDir()
	script := fmt.Sprintf(`#!/bin/sh
echo "GOMAXPROCS=$GOMAXPROCS" $(cat /proc/self/timerslack_ns; grep Cpus_allowed_list /proc/self/status | cut -f2) >%s/told
exec %s "$@"
`, dir, redis)
	if err := os.WriteFile(filepath.Join(dir, "redis-server"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))

	all, one, last := workload.FormatCPUs(allowed), workload.FormatCPUs(sched.ThisMachine().Best(allowed, 1)), fmt.Sprint(allowed[len(allowed)-1])
	serve := []string{"--serve", "redis-server --bind {host} --port {port} --dir {dir}"}
	builtIn := []string{"output_buffer=0", `save=""`}
	type outcome struct {
		Told    string
		Limit   int
		Changed []string
	}
	for _, tt := range []struct {
		args []string
		want outcome
	}{
		{nil, outcome{"GOMAXPROCS= 50000 " + all, 0, builtIn}},
		{serve, outcome{"GOMAXPROCS= 50000 " + all, 0, nil}},
		{[]string{"--procs", "1"}, outcome{"GOMAXPROCS=1 50000 " + one, 1, builtIn}},
		{append([]string{"--cpus", "broker=" + last}, serve...), outcome{"GOMAXPROCS=1 50000 " + last, 1, nil}},
	} {
		file := filepath.Join(t.TempDir(), "record.json")
		start(t, slices.Concat([]string{"--system", "redis", "--warmup", "5", "--total", "20", "--json", file}, tt.args)...).finish(t, exit.Valid)
		r := recordsIn(t, file)[0]
		told, _ := os.ReadFile(filepath.Join(dir, "told"))
		got := outcome{strings.TrimSpace(string(told)), optional.OrZero(r.Server().GOMAXPROCS), r.Config.Changed}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%q (-want +got):\n%s", tt.args, diff)
		}
	}
}
