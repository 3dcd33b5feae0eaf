package main

import (
	"cmp"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"

	"felix/analysis/internal/input"
	"felix/analysis/internal/why"
	"felix/internal/cli"
	"felix/internal/judge/explain"
	"felix/internal/judge/gate"
	"felix/internal/judge/rank"
	"felix/internal/judge/verdict"
	"felix/internal/show/doc"
	"felix/internal/show/ranks"
	"felix/internal/show/verdicts"
)

// Exit codes that "analysis gate --bisect-exit" returns for git bisect run.
const (
	bisectSkip  = 125 // skip the commit, because it cannot be judged
	bisectAbort = 128 // stop bisecting: a wrong flag or a full disk would make every commit look bad
)

const gateHelp = `analysis gate [SESSION] judges the records of matrix ab or sweep again, by default those of
the newest session. Every pair counts, also those of a session that was interrupted.
Exit codes: 0 pass; 1 a regression; 2 cannot judge; 3 inconclusive, unless the gate's file says
otherwise. With --bisect-exit, a wrong flag, session name or gate file gives 128, which stops
git bisect. For a SESSION of matrix rank it prints the ranking again, with its exit code.`

// runGate implements "analysis gate", which decides from recorded trials whether a change caused a
// performance regression.
//
// The input is an A/B session, in which "matrix ab" measured two or more builds or settings alternately.
// These are called arms. The gate is the set of metrics and limits that the arms are judged by.
func runGate(args []string, stdout io.Writer, say func(string, ...any)) error {
	format := newFormatFlag("text", "md", "comment", "json", "junit", "github")
	var resultsDir, gateFile string
	var bisect, verbose bool
	f := cli.NewFlagSet("gate")
	f.Var(format, "format", "verdict format; comment is a short md, and github means annotations")
	f.StringVar(&gateFile, "gate", "", "YAML file of the gate (default: the gate of the session)")
	f.StringVar(&resultsDir, "results", "results", "directory that holds the sessions")
	f.BoolVar(&bisect, "bisect-exit", false, "exit with 125 instead of 2 or 3, for git bisect run")
	f.BoolVarP(&verbose, "verbose", "v", false, "also print the tests, the other metrics and the full cases")
	if done, err := parseFlags(f, args, gateHelp, stdout); done || err != nil {
		return err
	}
	if verbose && format.name != "text" {
		return cli.Usagef("leave out -v: md and json have all details", "-v is for --format text, not %s", format.name)
	}
	if f.NArg() > 1 {
		return cli.Usagef(input.GateHint, "%d sessions: want one", f.NArg())
	}
	// A missing default directory only means that no commit has been measured yet.
	if _, err := os.Stat(resultsDir); bisect && f.NArg() == 0 && f.Changed("results") && err != nil {
		return cli.Usagef("correct the name, or create the directory before git bisect run", "--results: %w", err)
	}

	result, err := input.Judge(resultsDir, f.Arg(0), gateFile, say)
	if err != nil && bisect {
		say("%v", err)
		return exitCodeError(bisectCodeOf(err))
	}
	if err != nil {
		return err
	}
	var cause *explain.Explanation
	if _, twoArms := result.(gate.TwoArms); twoArms && gateFile == "" {
		cause = why.Again(resultsDir, f.Arg(0), say)
	}
	// The exit code must carry the verdict even if the reader has closed the pipe.
	if err := writeResult(stdout, result, cause, format, verbose); err != nil && !errors.Is(err, syscall.EPIPE) {
		return err
	}
	return verdictExitError(result.ExitCode(), bisect)
}

// bisectCodeOf returns the exit code for git bisect after judge has failed. A wrong session name or gate
// file aborts the bisection, because it would fail at every commit. Other errors skip the commit.
func bisectCodeOf(err error) int {
	var usageErr *cli.UsageError
	if errors.As(err, &usageErr) && !errors.Is(err, input.ErrNoABSession) {
		return bisectAbort
	}
	return bisectSkip
}

// verdictExitError returns the error that makes the command exit with the verdict's code. With bisect
// set, "cannot judge" and "inconclusive" make git bisect skip the commit.
func verdictExitError(code int, bisect bool) error {
	switch {
	case code == exitOK:
		return nil
	case bisect && code > exitRegression:
		return exitCodeError(bisectSkip)
	default:
		return exitCodeError(code)
	}
}

// exitRegression is the exit code of a failed performance regression gate.
const exitRegression = 1

// writeResult writes the verdict of the gate, which decides whether a change made a benchmark slower.
// Two of the formats are meant for CI services: "junit" for test reports, and "github" for GitHub
// Actions annotations.
func writeResult(w io.Writer, r gate.Result, cause *explain.Explanation, format *formatFlag, verbose bool) error {
	d := verdicts.Explained(r, cause)
	switch format.name {
	case "md":
		_, err := io.WriteString(w, d.Markdown())
		return err
	case "comment":
		_, err := io.WriteString(w, verdicts.Comment(d).Markdown())
		return err
	case "json":
		e := json.NewEncoder(w)
		e.SetIndent("", "  ")
		return e.Encode(r)
	case "junit":
		return writeJUnit(w, r)
	case "github":
		return writeAnnotation(w, r, d)
	}
	_, err := io.WriteString(w, d.Text(verbose))
	return err
}

// writeAnnotation writes the screen of the verdict as a GitHub workflow command, which GitHub displays as an annotation:
//
//	::error title=HEADLINE::SCREEN
func writeAnnotation(w io.Writer, r gate.Result, d doc.Document) error {
	messageEscaper := strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A")
	// The title is a property of the command, where ":" and "," are separators too.
	titleEscaper := strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A", ":", "%3A", ",", "%2C")
	title, message := titleEscaper.Replace("felix gate: "+d.Headline().Text), messageEscaper.Replace(strings.TrimSpace(d.Text(false)))
	_, err := fmt.Fprintf(w, "::%s title=%s::%s\n", annotationLevel(r), title, message)
	return err
}

// annotationLevel returns the severity with which GitHub displays the verdict. The action and the workflows let
// exit code 3 be green only with a warning.
func annotationLevel(r gate.Result) string {
	outcome, _ := r.Why()
	ends, hasEnds := gate.BaseAndHead(r)
	switch {
	case r.Evidence().BreakHead(), hasEnds && (ends.LooksWorse || ends.TooFewPairs):
		return "error"
	case outcome == verdict.Pass:
		return "notice"
	case outcome == verdict.Inconclusive && r.ExitCode() != exitRegression:
		return "warning" // this gate tolerates inconclusive results
	default:
		return "error"
	}
}

// writeJUnit writes the verdict of a performance regression gate as a JUnit XML file. The file has one
// test for the overall verdict, and one test per metric and benchmark case.
//
// With more than two arms (the versions being compared), the metric tests are repeated for every pair of
// arms. Such a test fails if the second arm is worse than the first.
func writeJUnit(w io.Writer, result gate.Result) error {
	suite := junitSuite{Name: "felix gate", faults: result.Evidence()}
	judged := result
	if ends, ok := gate.BaseAndHead(result); ok {
		judged = ends
	}
	switch r := judged.(type) {
	case gate.TwoArms:
		suite.onInconclusive = r.Inconclusive
		suite.addVerdict(result)
		for i := range r.Metrics {
			metric := &r.Metrics[i]
			suite.addMetric(metric.Case, metric)
		}
		for i := range r.Limits {
			suite.addLimit(&r.Limits[i])
		}
		for i := range r.Scouts {
			suite.addScout(&r.Scouts[i])
		}
	case gate.ManyArms:
		suite.onInconclusive = r.Inconclusive
		suite.addVerdict(result)
		for _, pair := range r.Comparisons {
			for i := range pair.Verdict.Metrics {
				metric := &pair.Verdict.Metrics[i]
				class := fmt.Sprintf("%s against %s: %s", pair.B, pair.A, metric.Case)
				suite.addMetric(class, metric)
			}
		}
	default:
		suite.addVerdict(result)
	}
	text, err := xml.MarshalIndent(&suite, "", "  ")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "%s%s\n", xml.Header, text)
	return err
}

// junitSuite is the root element of a JUnit file.
type junitSuite struct {
	XMLName  xml.Name    `xml:"testsuite"`
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Errors   int         `xml:"errors,attr"`
	Skipped  int         `xml:"skipped,attr"`
	Cases    []junitCase `xml:"testcase"`

	// These decide whether an inconclusive test passes, fails or is skipped.
	onInconclusive verdict.OnInconclusive
	faults         verdict.Faults
}

// junitCase is one test. The test passed if Failure, Error and Skipped are all nil.
type junitCase struct {
	Class   string     `xml:"classname,attr"`
	Name    string     `xml:"name,attr"`
	Failure *junitText `xml:"failure"`
	Error   *junitText `xml:"error"`
	Skipped *junitText `xml:"skipped"`
}

// junitText holds the message of a failed, erroneous or skipped test.
type junitText struct {
	Message string `xml:"message,attr"`
}

// addVerdict appends the test for the gate as a whole.
func (s *junitSuite) addVerdict(r gate.Result) {
	outcome, reasons := r.Why()
	if ranking, ok := r.(*rank.Ranking); ok {
		reasons = ranks.Reasons(ranking)
	}
	s.add("verdict", verdicts.Of(r).Headline().Text, outcome, strings.Join(reasons, "; "))
}

// addMetric appends the test for one metric of one benchmark case.
func (s *junitSuite) addMetric(class string, m *verdict.MetricResult) {
	outcome := m.Outcome
	if outcome == verdict.CannotJudge { // the test for the whole gate already reports the error
		outcome = verdict.Inconclusive
	}
	s.add(class, string(m.Metric), outcome, m.String())
}

func (s *junitSuite) addLimit(l *verdict.LimitResult) {
	outcome := l.Outcome
	if outcome == verdict.CannotJudge { // as for a metric
		outcome = verdict.Inconclusive
	}
	s.add(l.Case, l.Text, outcome, l.String())
}

// addScout appends a test for a scout whose metrics have none. One that has not run is skipped, whatever the gate's policy is.
func (s *junitSuite) addScout(sc *verdict.Scout) {
	const name = "scouted, not proved"
	switch sc.State {
	case verdict.ScoutClear:
		s.add(sc.Name, name, verdict.Pass, "")
	case verdict.ScoutLeftOut, verdict.ScoutUnreached:
		s.skip(sc.Name, name, cmp.Or(sc.Why, "not run"))
	}
	if sc.Lasts > 0 {
		for _, m := range sc.Unseen {
			s.skip(sc.Name, string(m), "not seen")
		}
	}
}

func (s *junitSuite) skip(class, name, why string) {
	s.Cases = append(s.Cases, junitCase{Class: class, Name: name, Skipped: &junitText{Message: why}})
	s.Tests, s.Skipped = s.Tests+1, s.Skipped+1
}

// add appends a test with the given outcome. The message is omitted if the test passed.
func (s *junitSuite) add(class, name string, outcome verdict.Outcome, message string) {
	test := junitCase{Class: class, Name: name}
	text := &junitText{Message: message}
	exitCode := s.onInconclusive.ExitCode(outcome, s.faults)
	switch {
	case outcome == verdict.CannotJudge:
		test.Error = text
		s.Errors++
	case exitCode == exitRegression:
		test.Failure = text
		s.Failures++
	case exitCode != exitOK:
		test.Skipped = text
		s.Skipped++
	}
	s.Cases = append(s.Cases, test)
	s.Tests++
}
