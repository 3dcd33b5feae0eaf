package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/settings"
)

// commonOptions holds the flags that the measuring commands share.
type commonOptions struct {
	only        []string
	bin         string
	seed        uint64
	timeout     time.Duration // 0: four times the estimated time, and at least 2 minutes
	cooldown    time.Duration
	budget      time.Duration // 0: no limit
	results     string
	sessionDir  string
	sessionFile string
	calibrate   bool
	noWait      bool
	dryRun      bool

	flags *pflag.FlagSet // tells which flags were given
	args  []string       // the command line, for session.json
}

// parse reads the arguments with f, whose flags point into o. It draws a seed unless the user gave one.
func (o *commonOptions) parse(f *pflag.FlagSet, args []string) error {
	o.flags, o.args, o.seed = f, args, newSeed()
	return parseFlags(f, args)
}

// newSeed returns a short number, because people type it.
func newSeed() uint64 { return rand.Uint64N(1 << 32) }

// checkDurations refuses durations that are too short.
func (o *commonOptions) checkDurations() error {
	const hint = "write a duration as 500ms, 10s or 2h"
	for _, name := range []string{"timeout", "budget"} {
		if d, _ := o.flags.GetDuration(name); o.flags.Changed(name) && d <= 0 {
			return cli.Usagef(hint, "--%s %v: want more than 0", name, d)
		}
	}
	for _, name := range []string{"cooldown", "sentinel", "wait-quiet"} {
		if d, _ := o.flags.GetDuration(name); d < 0 { // 0 if the command lacks the flag
			return cli.Usagef(hint, "--%s %v: want at least 0", name, d)
		}
	}
	return nil
}

// checkNotEmpty refuses flags that the user gave with an empty value.
func (o *commonOptions) checkNotEmpty() (err error) {
	o.flags.Visit(func(f *pflag.Flag) {
		if err == nil && f.Value.String() == "" {
			err = cli.Usagef(o.flags.Name()+" --help-all lists the flags", "--%s is empty", f.Name)
		}
	})
	return err
}

// newDir returns the directory of a new session: the value of --session-dir, or else a new directory in --results.
func (o *commonOptions) newDir(at time.Time, name, id string) string {
	return cmp.Or(o.sessionDir, filepath.Join(o.results, runrecord.SessionDirName(at, name, id)))
}

// newSession returns the content of session.json for a new session in random order. name becomes part of the directory's name.
func (o *commonOptions) newSession(kind runrecord.SessionKind, command, name string) *runrecord.Session {
	now, id := time.Now().UTC(), runrecord.NewSessionID()
	return &runrecord.Session{
		SessionID: id, Kind: kind, StartedAt: now, Dir: o.newDir(now, name, id), Order: new(orderRandom), Seed: new(o.seed),
		Command: append([]string{"matrix", command}, o.args...),
	}
}

func newFlagSet(command string) *pflag.FlagSet {
	f := pflag.NewFlagSet(command, pflag.ContinueOnError)
	f.SortFlags = false
	f.Usage = func() {} // Main prints errors and the help itself
	f.SetOutput(io.Discard)
	return f
}

// parseFlags parses the arguments of any matrix command. If a flag is unknown, the error suggests the most similar one.
func parseFlags(f *pflag.FlagSet, args []string) error {
	if slices.Contains(args, helpAllFlag) {
		return pflag.ErrHelp
	}
	err := f.Parse(args)
	if err == nil || errors.Is(err, pflag.ErrHelp) {
		return err
	}
	var known []string
	f.VisitAll(func(fl *pflag.Flag) { known = append(known, fl.Name) })
	hint := f.Name() + " --help-all lists the flags"
	for _, arg := range args { // the error does not say which flag was wrong, so look for the first unknown one
		name, isFlag := strings.CutPrefix(arg, "--")
		name, _, _ = strings.Cut(name, "=") // --name=value
		if !isFlag || name == "" || slices.Contains(known, name) {
			continue
		}
		if near := settings.Nearest(name, known); near != "" {
			hint = fmt.Sprintf("did you mean --%s?", near)
		}
		break
	}
	return cli.Usagef(hint, "%w", err)
}

// firstFlagOutside returns the name of the first flag that the user gave although it is not allowed, or "".
func firstFlagOutside(f *pflag.FlagSet, allowed []string) (name string) {
	f.Visit(func(fl *pflag.Flag) {
		if name == "" && !slices.Contains(allowed, fl.Name) {
			name = fl.Name
		}
	})
	return name
}
