package container

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// each runs a subcommand for all containers at once, and returns the first error.
func each(ctx context.Context, all []Container, args ...string) error {
	errs := make([]error, len(all))
	var calls sync.WaitGroup
	for i, c := range all {
		calls.Go(func() { _, errs[i] = c.Engine.ask(ctx, append(slices.Clone(args), c.ID)...) })
	}
	calls.Wait()
	return cmp.Or(errs...)
}

// Bind confines one of the owner's containers to the owner's CPUs, and notes that in c.
func (o *Owner) Bind(ctx context.Context, c *Container) error {
	if c.PID == 0 {
		return errors.New("its engine does not run on this machine's kernel")
	}
	if c.Limits.CPUSet == o.CPUs {
		return nil
	}
	_, err := c.Engine.ask(ctx, "update", "--cpuset-cpus", o.CPUs, c.ID)
	if err == nil {
		c.Limits.CPUSet = o.CPUs
	}
	return err
}

// Stop asks the running containers to end, and kills those that are left after patience. It returns all containers as they were
// before and after.
func (o *Owner) Stop(ctx context.Context, patience time.Duration) (before, after []Container, err error) {
	_ = os.Remove(o.Follower()) // at worst it prints again what an attached client has printed
	if before, err = o.refresh(ctx); err != nil {
		return nil, nil, err
	}
	for _, c := range running(before) {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", c.PID)) // empty if the pid is not ours
		if shell := deafShell(string(status)); shell != "" {
			_, _ = c.Engine.ask(ctx, "exec", c.ID, shell, "-c", "kill -TERM -1") // the end of the container may cut it short
		}
	}
	ctx, cancel := context.WithTimeout(ctx, patience+answerTimeout)
	defer cancel()
	_ = each(ctx, running(before), "stop", "-t", strconv.Itoa(int(patience.Seconds()))) // Close tells what is left
	after, err = o.refresh(ctx)
	return before, after, err
}

// firstShell matches the status of a shell that is process 1 of a namespace below ours. With --pid host it is not, and a signal
// to all that it sees would reach the whole machine.
var firstShell = regexp.MustCompile(`(?s)^Name:\t((?:a|ba|da)?sh)\n.*\nNSpid:(?:\t\d+)+\t1\n.*\nSigCgt:\t(\w+)\n`)

// deafShell returns the name of a container's first process if that is a shell that would not pass SIGTERM on, or else "".
func deafShell(status string) string {
	m := firstShell.FindStringSubmatch(status)
	if m == nil {
		return ""
	}
	if caught, err := strconv.ParseUint(m[2], 16, 64); err != nil || caught&(1<<(syscall.SIGTERM-1)) != 0 {
		return ""
	}
	return m[1]
}

// KillMonitored kills Podman's containers. Call it before the command is killed: their monitors descend from that, and without
// them Podman never learns that they have ended.
func (o *Owner) KillMonitored(ctx context.Context) {
	monitored := slices.DeleteFunc(running(o.known), func(c Container) bool { return c.Engine.String() != podman })
	_ = each(ctx, monitored, "kill") // Kill tells what is left
	_ = awaitEnd(ctx, monitored)
}

// awaitEnd returns when the engine knows that the containers have ended. "podman wait" can go on for 20 s after that, which
// would count as the server's outage.
func awaitEnd(ctx context.Context, all []Container) error {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	for _, c := range all {
		for runs := true; runs; {
			now, err := c.Engine.inspect(ctx, []string{c.ID})
			if err != nil {
				return err
			}
			runs = len(running(now)) > 0
		}
	}
	return nil
}

// Kill sends SIGKILL to the containers, and first to those of them that are known. If the command runs again, it starts the same
// containers, so their files survive as those of a bare server do.
func (o *Owner) Kill(ctx context.Context, known []Container) error {
	_ = each(ctx, known, "kill") // fails for one that has ended, and the others get another try
	o.settled = false
	all, err := o.Containers(ctx)
	if left := running(all); len(left) > 0 {
		_ = each(ctx, left, "kill") // Podman returns before they have ended, so these may only be late
		err = cmp.Or(err, awaitEnd(ctx, left))
	}
	err = cmp.Or(err, os.MkdirAll(o.path(killedDir), 0o700))
	for _, c := range all {
		if call := c.labels[callLabel]; call != "" {
			err = cmp.Or(err, os.WriteFile(o.path(killedDir, call+"."+c.ID), nil, 0o600))
		}
	}
	return err
}

// LeftError says that containers may still run.
type LeftError struct{ Err error }

func (e *LeftError) Error() string { return "its containers cannot be removed: " + e.Err.Error() }
func (e *LeftError) Unwrap() error { return e.Err }

// Close removes the containers, their networks, the volumes that have no name of the user's, and the owner's directory. The
// command must have ended. The error may hold a *LeftError.
func (o *Owner) Close(ctx context.Context) error {
	defer o.dismissJanitor()
	if o.Used() && !o.settled {
		const lastRequest = 500 * time.Millisecond // an engine goes on to create what a killed client has asked for
		time.Sleep(lastRequest)
	}
	var rest []Container
	err := o.removeContainers(ctx, o.known)
	if err != nil || !o.accountedFor() { // what is left gets another try
		rest, err = o.Containers(ctx)
	}
	all := slices.Concat(o.known, rest)
	if err != nil && len(all) == 0 { // nor has the command reached that engine, and it has said why
		return os.RemoveAll(o.dir)
	}
	if err = cmp.Or(o.removeContainers(ctx, rest), err); err != nil {
		return errors.Join(&LeftError{err}, os.RemoveAll(o.dir))
	}
	for _, c := range o.claims() {
		err = cmp.Or(err, o.removeBelongings(ctx, c))
	}
	if len(all) > 0 {
		err = cmp.Or(o.removeData(ctx, all[0]), err)
	}
	return cmp.Or(err, os.RemoveAll(o.dir))
}

func (o *Owner) removeContainers(ctx context.Context, all []Container) error {
	// In a project of the user's, Compose hands the volumes of a container on to its replacement.
	var fresh, heirs []Container
	for _, c := range all {
		if c.labels[ownerLabel] == o.Name || c.labels[projectLabel] == o.Name {
			fresh = append(fresh, c)
		} else {
			heirs = append(heirs, c)
		}
	}
	_ = each(ctx, running(all), "kill") // Podman's rm would wait for them first
	err := cmp.Or(each(ctx, fresh, "rm", "--force", "--volumes"), each(ctx, heirs, "rm", "--force"))
	if err != nil {
		if left, listErr := o.Containers(ctx); listErr == nil && len(running(left)) == 0 { // the engine was removing it too
			return nil
		}
	}
	return err
}

// removeBelongings removes what has been created for the containers of a claim.
func (o *Owner) removeBelongings(ctx context.Context, c claim) error {
	if c.Label == "" || c.Label == ownerLabel && !o.has(networksFile) {
		return nil
	}
	remove := func(kind, format, mustHave string, options ...string) error {
		listed, err := c.Engine.ask(ctx, kind, "ls", c.filter(), "--format", format)
		names := slices.DeleteFunc(strings.Fields(listed), func(name string) bool { return !strings.Contains(name, mustHave) })
		if len(names) > 0 {
			_, err = c.Engine.ask(ctx, slices.Concat([]string{kind, "rm"}, options, names)...)
		}
		return err
	}
	err := remove("network", "{{.Name}}", "")
	if c.Label == projectLabel {
		err = cmp.Or(err, remove("volume", "{{.Name}}", o.Name), remove("image", "{{.Repository}}", o.Name, "--no-prune"))
	}
	return err
}
