package ab

import (
	"fmt"
	"io"
	"slices"

	"felix/internal/judge/explain"
	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/show/doc"
	"felix/internal/show/explained"
	"felix/internal/show/verdicts"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
	"felix/matrix/internal/cmd"
	"felix/matrix/internal/engine"
)

// report prints the verdict, and then its cause if that is called for. It returns the exit code.
func (g *gated) report() (int, error) {
	v := g.gate.Result()
	if err := cmd.WriteJSON(g.x.Dir(), gate.VerdictFile, v); err != nil {
		return 0, err
	}
	if _, err := io.WriteString(g.x.Stdout, verdicts.Explained(v, nil, g.caveats()...).Text(g.opts.Verbose)); err != nil {
		return 0, err
	}
	why := g.causeOf(v)
	if why != nil {
		fmt.Fprint(g.x.Stdout, "\n"+verdicts.Cause(v, why).Text(g.opts.Verbose))
	}
	if err := g.opts.appendMarkdown(verdicts.Explained(v, why, g.caveats()...)); err != nil {
		return 0, err
	}
	g.x.Logf("to judge the records again: analysis gate %s", g.x.Dir())
	return v.ExitCode(), nil
}

// Print writes d to w, and appends it to the file of --markdown.
func (o *Options) Print(w io.Writer, d doc.Document) error {
	if _, err := io.WriteString(w, d.Text(o.Verbose)); err != nil {
		return err
	}
	return o.appendMarkdown(d)
}

func (o *Options) appendMarkdown(d doc.Document) error {
	if o.Markdown == "" {
		return nil
	}
	return cmd.AppendMarkdown(o.Markdown, func(w io.Writer) error {
		_, err := io.WriteString(w, d.Markdown()+"\n")
		return err
	})
}

// caveats points out circumstances in which the verdict may surprise the user.
func (g *gated) caveats() (caveats []string) {
	if commit := g.sameCommit(); commit != "" { // the user probably committed the change to the base branch
		caveats = append(caveats, fmt.Sprintf("base is the same commit as head, %.12s: for the one before, use --base HEAD~1", commit))
	}
	if g.x.Canary > 0 {
		caveats = append(caveats, fmt.Sprintf("head was slowed by %.3g %% on purpose: the gate should fail", 100*g.x.Canary))
	}
	return caveats
}

// sameCommit returns the commit id if measuring was skipped because base and head are the same commit, and
// "" otherwise.
func (g *gated) sameCommit() string {
	if len(g.x.Experiment.Done()) > 0 || !g.x.Description.SameCode() {
		return ""
	}
	base, head := &g.x.Arms[0].Build, &g.x.Arms.Head().Build
	if commit := optional.OrZero(base.Commit); commit == optional.OrZero(head.Commit) && !optional.OrZero(head.Dirty) {
		return commit
	}
	return ""
}

// Explain prints the explanation of the result, without the verdict.
func (o *Options) Explain(x *engine.Engine) error {
	why, err := x.Explain(gate.Judge(x.Description, x.Spec, x.Records()), 0)
	if err != nil {
		return err
	}
	const failed = true
	report := explained.Only(why, slices.Concat(explained.Answer(why, failed), explained.Evidence(why, failed, o.Verbose)))
	fmt.Fprintln(x.Stdout)
	if err := report.WriteText(x.Stdout); err != nil || o.Markdown == "" {
		return err
	}
	return cmd.AppendMarkdown(o.Markdown, report.WriteMarkdown)
}

// causeOf returns the explanation of v, or nil if it needs none or cannot have one.
func (g *gated) causeOf(v gate.Result) *explain.Explanation {
	if !g.shouldExplain(v) {
		return nil
	}
	limit, within := engine.ExplanationTime, " for at most "+phrase.About(engine.ExplanationTime)
	if g.opts.explain {
		limit, within = 0, ""
	}
	if !g.x.Interrupted() {
		g.x.Log("looking for the cause" + within + "; Ctrl-C prints what is known by then")
	}
	why, err := g.x.Explain(v, limit)
	if err != nil {
		g.x.Logf("no explanation: %v", err) // not fatal: the verdict is still valid
		return nil
	}
	return why
}

// shouldExplain reports whether to print an explanation of v.
func (g *gated) shouldExplain(v gate.Result) bool {
	if g.opts.explain { // --explain asks for one whatever the outcome
		return true
	}
	outcome, _ := v.Why()
	t, twoArms := v.(gate.TwoArms)
	changed := twoArms && !t.SystemsDiffer && t.ClearestChange() != nil
	return (outcome == verdict.Fail && !failedOnlyOverTime(v) || changed) && g.explainsChanges() && !v.Evidence().LeaveNoFigures()
}

// failedOnlyOverTime reports whether a long case is all that has failed. The verdict says what has grown, and the profiles of a
// few seconds could add nothing.
func failedOnlyOverTime(result gate.Result) bool {
	t, ok := result.(gate.TwoArms)
	if !ok {
		return false
	}
	failed := slices.DeleteFunc(slices.Clone(t.Metrics), func(m verdict.MetricResult) bool { return m.Outcome != verdict.Fail })
	return len(failed) > 0 && !slices.ContainsFunc(failed, func(m verdict.MetricResult) bool { return !m.IsSoak() })
}

// explainsChanges reports whether a failure, or a change in speed, gets an explanation.
func (g *gated) explainsChanges() bool {
	if g.opts.explain {
		return true
	}
	causeKnown := g.x.Canary > 0      // --canary slows head on purpose
	exitCodeOnly := g.opts.bisectExit // git bisect reads only the exit code
	figuresOnly := g.x.AllPairs || g.x.Settles != nil
	return !g.opts.NoExplain && !causeKnown && !exitCodeOnly && !figuresOnly
}
