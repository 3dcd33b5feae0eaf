package container

import (
	"cmp"
	"context"
	"os"
	"slices"
	"strings"
	"time"
)

// This file keeps an owner's knowledge of its containers up to date with as few calls as it can. Each call starts the engine's
// client, and a gate starts a hundred servers.

// Starting reports whether the command's first containers are still on their way. Do not connect then. Docker's proxy listens
// before a container has its address, and if the kernel has once asked for that in vain, it waits a second before it asks again.
// The command may never start a container, so the answer is true only for a short time.
func (o *Owner) Starting(ctx context.Context) bool {
	const usualStart = 2 * time.Second
	if !o.Used() || o.allStarted() || time.Since(o.Since) > usualStart {
		return false
	}
	return o.look(ctx) == nil && !o.allStarted()
}

// Settled returns the running containers, once none is starting and no further one has appeared, or when patience is over.
// The first node of a cluster may accept clients before the last one exists.
func (o *Owner) Settled(ctx context.Context, patience time.Duration) ([]Container, error) {
	for began := time.Now(); ; {
		err := o.look(ctx)
		o.settled = err == nil && !slices.ContainsFunc(o.known, unstarted) && o.knowsAll(ctx)
		if err != nil || o.settled || time.Since(began) > patience {
			return running(o.known), err
		}
	}
}

func unstarted(c Container) bool { return c.unstarted }

func (o *Owner) allStarted() bool {
	return len(o.known) > 0 && !slices.ContainsFunc(o.known, unstarted)
}

func (o *Owner) look(ctx context.Context) (err error) {
	if !o.unchanged() {
		o.known, err = o.Containers(ctx)
	}
	return err
}

// countCall notes a call of a stand-in. Several processes may do so at once.
func (o *Owner) countCall() error {
	f, err := os.OpenFile(o.path(callsFile), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(".")
	return cmp.Or(err, f.Close())
}

// accountedFor reports whether each call of a stand-in has created one of the known containers. The command has then neither
// created another one nor changed these.
func (o *Owner) accountedFor() bool {
	calls, err := os.Stat(o.path(callsFile))
	unlabelled := func(c claim) bool { return c.Label != ownerLabel }
	return err == nil && calls.Size() == int64(len(o.known)) && !slices.ContainsFunc(o.claims(), unlabelled)
}

// unchanged reports whether the known containers are all, and /proc shows that they still run.
func (o *Owner) unchanged() bool {
	return o.accountedFor() && !slices.ContainsFunc(o.known, func(c Container) bool { return !runsAs(os.DirFS("/"), c.ID, c.PID) })
}

// knowsAll reports whether all labelled containers are known.
func (o *Owner) knowsAll(ctx context.Context) bool {
	if o.accountedFor() {
		return true
	}
	for _, c := range o.claims() {
		if c.Label == "" {
			continue
		}
		listed, err := c.Engine.ask(ctx, "ps", "--quiet", "--no-trunc", "--all", c.filter())
		if err != nil || slices.ContainsFunc(strings.Fields(listed), func(id string) bool { return !slices.Contains(ids(o.known), id) }) {
			return false
		}
	}
	return true
}

// refresh brings the state of the known containers up to date, and returns them.
func (o *Owner) refresh(ctx context.Context) (now []Container, err error) {
	if o.unchanged() {
		return o.known, nil
	}
	if claims := o.claims(); o.settled && len(claims) == 1 {
		now, err = claims[0].Engine.inspect(ctx, ids(o.known))
	} else {
		now, err = o.Containers(ctx)
	}
	if err == nil && len(now) > 0 { // or Close would not miss them if the engine has stopped answering
		o.known = now
	}
	return now, err
}
