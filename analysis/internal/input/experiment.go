package input

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"felix/analysis/internal/compare"
	"felix/analysis/internal/load"
	"felix/internal/cli"
	"felix/internal/judge/gate"
	"felix/internal/judge/rank"
	"felix/internal/record/store"
	"felix/internal/session/lookup"
	"felix/presets"
)

// ErrNoABSession means that nothing was measured, for example because the commit does not build.
var ErrNoABSession = errors.New("no session of matrix ab")

const GateHint = "name a session of matrix ab: analysis gate SESSION"

// Judge evaluates the named A/B session against the gate in gateFile. If gateFile is empty, it uses the
// gate saved with the session.
func Judge(resultsDir, name, gateFile string, say func(string, ...any)) (gate.Result, error) {
	s, experiment, err := FindABSession(resultsDir, name, say)
	if err != nil {
		return nil, &cli.UsageError{Err: err, Hint: GateHint}
	}
	spec := experiment.Spec
	if gateFile != "" {
		g, err := gate.FindFile(gateFile, presets.GateNamed, time.Now())
		if err != nil {
			return nil, &cli.UsageError{Err: err, Hint: "see the example presets/gate.yml"}
		}
		spec = g.Spec
	} else if len(spec.Waivers) > 0 {
		// A waiver tolerates a regression until a given date, which may have passed since the session ran.
		spec.Now = time.Now()
	}
	say("session %s in %s", s.SessionID, s.Dir)
	for _, arm := range experiment.Arms {
		originAndSettings := append([]string{arm.From}, arm.MaskedSet()...)
		say("%s: %s", arm.Name, strings.Join(originAndSettings, " "))
	}
	records, err := gate.ReadRecords(s, say)
	if err != nil {
		return nil, err
	}
	if experiment.Kind == gate.KindRank {
		if gateFile != "" {
			return nil, cli.Usagef("leave out --gate", "%s is a ranking, which has no gate", s.Dir)
		}
		return rank.Of(experiment, records), nil
	}
	return gate.Judge(experiment, spec, records), nil
}

// GateOf returns the gate or the ranking of s with its result, or nil if s has none.
func GateOf(s *store.Session) *compare.Gate {
	experiment, err := gate.ReadExperiment(s.Dir)
	if err != nil {
		return nil // as for a session of latencydemo --against
	}
	result, err := Judge("", s.Dir, "", func(string, ...any) {}) // whoever has read the records has told of their flaws
	if err != nil {
		return nil
	}
	return &compare.Gate{Experiment: experiment, Result: result}
}

// FindABSession returns the named session and its experiment, which describes the arms and the gate.
// An empty name selects the newest session of "matrix ab".
func FindABSession(resultsDir, name string, say func(string, ...any)) (*store.Session, *gate.Experiment, error) {
	if name == "" {
		return newestABSession(resultsDir)
	}
	// A label or a commit may also refer to sessions of other kinds, which count only if it refers to no other.
	s, err := lookup.Finder{Root: resultsDir, Kind: store.SessionKindAB, Say: say}.Session(name)
	if err != nil && !errors.Is(err, store.ErrAmbiguousSession) {
		s, err = load.Whole(resultsDir, name, load.SayNothing)
	}
	if err != nil {
		return nil, nil, err
	}
	if err := RequireWhole(name, s); err != nil {
		return nil, nil, err
	}
	experiment, err := gate.ReadExperiment(s.Dir)
	return s, experiment, err
}

func newestABSession(resultsDir string) (*store.Session, *gate.Experiment, error) {
	sessions, _, err := store.Sessions(resultsDir)
	if err != nil {
		return nil, nil, err
	}
	for _, s := range sessions { // newest first
		if s.Kind != store.SessionKindAB {
			continue
		}
		experiment, err := gate.ReadExperiment(s.Dir)
		if err != nil {
			return nil, nil, err
		}
		if judgesAChange(experiment) {
			return s, experiment, nil
		}
	}
	return nil, nil, fmt.Errorf("%w in %s", ErrNoABSession, resultsDir)
}

// judgesAChange reports whether an experiment comes from "matrix ab" or "matrix sweep". The commands "matrix aa"
// and "matrix reproduce" record sessions of the same kind, but do not judge a change.
func judgesAChange(e *gate.Experiment) bool {
	const reproduceGateName = "claim" // the name that matrix reproduce gives its gate
	return e.Kind == gate.KindAB && e.Gate != reproduceGateName || e.Kind == gate.KindSweep
}
