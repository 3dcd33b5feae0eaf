package calibrate

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/machine/lock"
	"felix/internal/machine/subprocess"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/summary"
	"felix/latencydemo/internal/witness"
)

// turnTimeout ends a process that hangs.
const turnTimeout = 30 * time.Second

// pairsOf returns the instrument that lets the witness and the bench do job in turns, on one server.
func pairsOf(job witness.Job) func(context.Context) iter.Seq2[store.WitnessPair, error] {
	return func(ctx context.Context) iter.Seq2[store.WitnessPair, error] {
		return func(yield func(store.WitnessPair, error) bool) {
			t := turns{job: job}
			stop, err := t.startServer(ctx)
			if err != nil {
				yield(store.WitnessPair{}, fmt.Errorf("start the server of the witness: %w", err))
				return
			}
			defer stop()
			for order := []turn{t.ofWitness, t.ofBench}; yield(measurePair(ctx, order)); {
				slices.Reverse(order)
			}
		}
	}
}

// turn fills in one half of a pair.
type turn func(context.Context, *store.WitnessPair) error

func measurePair(ctx context.Context, order []turn) (pair store.WitnessPair, err error) {
	for _, take := range order {
		if err := take(ctx, &pair); err != nil {
			return pair, err
		}
	}
	return pair, nil
}

// turns starts this program again as the server, and for every turn.
type turns struct {
	program string
	job     witness.Job
}

func (t *turns) startServer(ctx context.Context) (stop func(), err error) {
	if t.program, err = os.Executable(); err != nil {
		return nil, err
	}
	cmd := witness.ServerCommand(ctx, t.program)
	_, inErr := cmd.StdinPipe() // stays open while this process lives
	stdout, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return nil, err
	}
	var stderr strings.Builder
	cmd.Stderr = &stderr
	server, err := subprocess.Start(cmd)
	if err != nil {
		return nil, err
	}
	if _, err := fmt.Fscanln(stdout, &t.job.Port); err != nil {
		server.Kill()
		return nil, errors.New(cmp.Or(strings.TrimSpace(stderr.String()), err.Error()))
	}
	return server.Kill, nil
}

func (t *turns) ofWitness(ctx context.Context, pair *store.WitnessPair) error {
	ctx, cancel := context.WithTimeout(ctx, turnTimeout)
	defer cancel()
	job, err := json.Marshal(t.job)
	if err != nil {
		return err
	}
	var stdout, stderr bytes.Buffer
	cmd := witness.ClientCommand(ctx, t.program)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(job), &stdout, &stderr
	client, err := subprocess.Start(cmd)
	if err != nil {
		return fmt.Errorf("start the witness: %w", err)
	}
	<-client.Exited
	var read witness.Reading
	if json.Unmarshal(stdout.Bytes(), &read) != nil {
		return fmt.Errorf("the witness measured nothing: %s", cmp.Or(strings.TrimSpace(stderr.String()), cmd.ProcessState.String()))
	}
	pair.Witness = map[runrecord.Metric]float64{
		runrecord.P50: float64(read.P50), runrecord.P99: float64(read.P99), runrecord.P999: float64(read.P999),
	}
	return nil
}

// ofBench runs the command that a user would, so that the trial has every instrument that is on by default.
func (t *turns) ofBench(ctx context.Context, pair *store.WitnessPair) error {
	ending, err := session.Process{
		Binary: t.program,
		Args: []string{
			"--broker", fmt.Sprintf("redis://127.0.0.1:%d", t.job.Port), "--rate", fmt.Sprint(rateOf(t.job)),
			"--payload", strconv.Itoa(t.job.Payload), "--warmup", strconv.Itoa(t.job.Warmup), "--total", strconv.Itoa(t.job.Messages),
			"--allow-unchecked", // the witness's server is our own, and tells nothing about itself
		},
		Env:     append(os.Environ(), lock.HeldEnv+"="+lock.Held),
		Timeout: turnTimeout,
	}.Run(cli.Stops{Soft: ctx, Hard: ctx})
	if err != nil {
		return err
	}
	r := ending.Record
	if r == nil {
		return fmt.Errorf("the trial beside the witness measured nothing: %s", cmp.Or(ending.Complaint.Message, ending.Describe(turnTimeout)))
	}
	pair.Noisy = summary.IsNoisy(r.Host.Noise) && r.Host.Noise.Grade != ""
	pair.Invalid = strings.Join(r.Reasons, "; ")
	pair.Bench = map[runrecord.Metric]float64{}
	for _, p := range witnessed {
		if ns := p.metric.Value(r); r.Valid && optional.Finite(ns) {
			pair.Bench[p.metric] = ns
		}
	}
	return nil
}

func rateOf(job witness.Job) float64 { return float64(time.Second) / float64(job.Interval) }
