package drivertest

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"testing"

	"felix/internal/cli"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/trial"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/trialtest"
)

// Rights describes the rights with which a driver asks a server in use.
type Rights struct {
	// Each names the rights that can be taken away singly.
	Each []string
	// Without sets up what a load can harm, and a user who has the rights that the manual lists, but for one. With "", none is missing.
	Without func(t *testing.T, right string) Endangered
	// TooMany is a number of messages of 10,000 bytes that would do that harm. A hundred must do none.
	TooMany int64
}

// Endangered is something of others on a running server without TLS.
type Endangered struct {
	Addr      string
	Admin     *url.URL // for --broker-admin; may be nil
	Token     string   // USER:PASSWORD, or ""
	Stream    string   // for --stream
	SubStream string   // for --sub-stream; "" unless only a path can do the harm
	// Intact reports whether the others still have all that they need, and will keep it. It uses a client of its own.
	Intact func(t *testing.T) bool
}

// NamesItsDoubts is the part of the contract that takes each right away in turn. A harmful load must then be refused or stopped in
// time, by --check and by the run alike. With --allow-unchecked, it may instead name a doubt that it does not have with that right.
// With all rights, a light run must be complete with at most one doubt, and the harmful one must do no harm even with that flag.
func NamesItsDoubts(t *testing.T, system string, rights Rights) {
	const payload, few = 10_000, 32
	c := workload.Case{System: registered(t, system), Payload: payload, Awake: workload.AwakeOff}
	light := trialtest.Run(t, c, rights.Without(t, "").load(few))
	trialtest.MustBeComplete(t, light)
	usual := doubtsIn(light.AllFindings(), nil)
	if len(usual) > 1 {
		t.Errorf("a light run with all rights has the doubts %q, want at most one", usual)
	}
	for _, right := range append([]string{""}, rights.Each...) {
		for _, unchecked := range []bool{false, true} {
			t.Run("without "+cmp.Or(right, "nothing")+phrase.Either(unchecked, ", unchecked", ""), func(t *testing.T) {
				e := rights.Without(t, right)
				harmful := func(s *runplan.Spec) {
					e.load(rights.TooMany)(s)
					s.AllowUnchecked = unchecked
				}
				spec := runplan.Spec{Case: c, Sizes: runplan.Sizes{AllowUndersized: true}}
				harmful(&spec)
				p, err := target.Resolve(spec)
				must(t, err)
				checked, checkErr := trial.Check(t.Context(), p)
				r, err := trialtest.Try(t.Context(), c, harmful)
				switch _, refused := errors.AsType[*cli.UsageError](err); {
				case refused && checkErr != nil && (!unchecked || finding.CodeOf(err) != finding.CodeNotRuledOut):
					t.Logf("refused: %v", err)
				case err != nil || checkErr != nil:
					t.Fatalf("--check: %v; the run: %v; want both to be refused, or neither, and no accepted doubt to refuse", checkErr, err)
				case r.Findings.Reasons().Has(finding.CodeNoRoom):
					t.Logf("stopped: %q", r.Reasons)
				case unchecked && right != "" && len(doubtsIn(checked.Others, usual)) > 0 && len(doubtsIn(r.AllFindings(), usual)) > 0:
					t.Logf("doubted: %q", doubtsIn(checked.Others, usual))
					return
				default:
					t.Errorf("the load went ahead; --check said %q, and the run %q", doubtsIn(checked.Others, nil), r.Warnings)
				}
				if !e.Intact(t) {
					t.Error("the load has done harm")
				}
			})
		}
	}
}

func (e Endangered) load(messages int64) func(*runplan.Spec) {
	return func(s *runplan.Spec) {
		aim(s, &runplan.External{Addr: e.Addr, Admin: e.Admin, Stream: e.Stream, StreamNamed: true})
		if s.Login.Token, s.Sizes.Total = e.Token, messages; e.SubStream != "" {
			s.Path = &runplan.Path{Stream: e.SubStream}
		}
	}
}

// doubtsIn returns the doubts among findings, but for the usual ones.
func doubtsIn(findings finding.Findings, usual []string) (doubts []string) {
	for _, f := range findings {
		if f.Code == finding.CodeNotRuledOut && !slices.Contains(usual, f.Text) {
			doubts = append(doubts, f.Text)
		}
	}
	return doubts
}
