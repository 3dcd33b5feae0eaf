package main

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"slices"
	"strings"

	"felix/internal/gate"
	"felix/internal/verdict"
)

// writeResult writes the result of a gate, which says whether a change made something slower. Besides texts for people there are
// formats for CI services: junit for their lists of tests, and github for remarks on a pull request.
func writeResult(w io.Writer, r gate.Result, format *formatFlag) error {
	switch format.word {
	case "md":
		return r.WriteMarkdown(w)
	case "comment":
		return r.WriteComment(w)
	case "json":
		e := json.NewEncoder(w)
		e.SetIndent("", "  ")
		return e.Encode(r)
	case "junit":
		return writeJUnit(w, r)
	case "github":
		return writeAnnotations(w, r)
	}
	return r.WriteText(w)
}

// writeJUnit writes a JUnit file with one test for the whole gate, and one for each metric of each case. With several arms, which
// are the versions that were compared, each two of them have a test for each metric. It fails if the second arm is worse.
func writeJUnit(w io.Writer, r gate.Result) error {
	type metricTest struct {
		class  string
		metric *verdict.MetricResult
	}
	var tests []metricTest
	var onInconclusive verdict.OnInconclusive
	switch r := r.(type) {
	case gate.TwoArms:
		onInconclusive = r.Inconclusive
		for i := range r.Metrics {
			m := &r.Metrics[i]
			tests = append(tests, metricTest{m.Cell, m})
		}
	case gate.ManyArms:
		onInconclusive = r.Inconclusive
		for i := range r.Comparisons {
			c := &r.Comparisons[i]
			for k := range c.Metrics {
				m := &c.Metrics[k].Result
				tests = append(tests, metricTest{fmt.Sprintf("%s against %s: %s", c.B, c.A, m.Cell), m})
			}
		}
	}
	suite := junitSuite{Name: "felix gate"}
	outcome, reasons := r.Why()
	suite.add("verdict", r.Headline(), outcome, onInconclusive, strings.Join(reasons, "; "))
	for _, t := range tests {
		outcome := t.metric.Outcome
		if outcome == verdict.CannotJudge { // the test for the whole gate already reports the error
			outcome = verdict.Inconclusive
		}
		suite.add(t.class, string(t.metric.Metric), outcome, onInconclusive, t.metric.String())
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
}

// junitCase is a test. It has passed if it has no further element.
type junitCase struct {
	Class   string     `xml:"classname,attr"`
	Name    string     `xml:"name,attr"`
	Failure *junitText `xml:"failure"`
	Error   *junitText `xml:"error"`
	Skipped *junitText `xml:"skipped"`
}

type junitText struct {
	Message string `xml:"message,attr"`
}

// add adds a test with the given outcome. For an inconclusive one, the gate's setting onInconclusive decides whether the test
// passes, fails or counts as skipped.
func (s *junitSuite) add(class, name string, o verdict.Outcome, onInconclusive verdict.OnInconclusive, message string) {
	c := junitCase{Class: class, Name: name}
	text := &junitText{Message: message}
	switch code := onInconclusive.ExitCode(o); {
	case o == verdict.CannotJudge:
		c.Error = text
		s.Errors++
	case code == 1:
		c.Failure = text
		s.Failures++
	case code != 0:
		c.Skipped = text
		s.Skipped++
	}
	s.Cases = append(s.Cases, c)
	s.Tests++
}

// writeAnnotations writes the reasons for the result as GitHub workflow commands. GitHub then shows them beside the run.
func writeAnnotations(w io.Writer, r gate.Result) error {
	outcome, lines := r.Why()
	level := "error"
	switch {
	case outcome == verdict.Pass:
		level = "notice"
	case outcome == verdict.Inconclusive && r.ExitCode() != 1: // the gate does not count it as a failure
		level = "warning"
	}
	if len(lines) == 0 {
		lines = []string{r.Headline()}
	}
	const most = 10 // GitHub shows no more of a step
	if len(lines) > most {
		shown := most - 1
		lines = append(slices.Clone(lines[:shown]), fmt.Sprintf("and %d more reasons", len(lines)-shown))
	}
	escapeText := strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A")
	escapeProperty := strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A", ":", "%3A", ",", "%2C")
	title := escapeProperty.Replace("felix gate: " + r.Headline())
	for _, line := range lines {
		if _, err := fmt.Fprintf(w, "::%s title=%s::%s\n", level, title, escapeText.Replace(line)); err != nil {
			return err
		}
	}
	return nil
}
