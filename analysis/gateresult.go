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

// exitRegression is the exit code of a failed performance regression gate.
const exitRegression = 1

// writeResult writes the verdict of the gate, which decides whether a change made a benchmark slower. Two of the formats are
// meant for CI services: "junit" for test reports, and "github" for GitHub Actions annotations.
func writeResult(w io.Writer, r gate.Result, format *formatFlag) error {
	switch format.name {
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

// writeJUnit writes a JUnit XML file with one test for the overall verdict and one test per metric and benchmark case.
//
// With more than two arms (the versions being compared), the metric tests are repeated for every pair of arms. Such a test
// fails if the second arm is worse than the first.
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

// add appends a test with the given outcome. The gate's onInconclusive setting decides whether an inconclusive test passes,
// fails or is skipped.
func (s *junitSuite) add(class, name string, outcome verdict.Outcome, onInconclusive verdict.OnInconclusive, message string) {
	c := junitCase{Class: class, Name: name}
	text := &junitText{Message: message}
	switch code := onInconclusive.ExitCode(outcome); {
	case outcome == verdict.CannotJudge:
		c.Error = text
		s.Errors++
	case code == exitRegression:
		c.Failure = text
		s.Failures++
	case code != exitOK:
		c.Skipped = text
		s.Skipped++
	}
	s.Cases = append(s.Cases, c)
	s.Tests++
}

// writeAnnotations writes each reason for the verdict as a GitHub workflow command, which GitHub displays as an annotation:
//
//	::error title=TITLE::REASON
func writeAnnotations(w io.Writer, r gate.Result) error {
	outcome, lines := r.Why()
	level := "error"
	switch {
	case outcome == verdict.Pass:
		level = "notice"
	case outcome == verdict.Inconclusive && r.ExitCode() != exitRegression: // this gate tolerates inconclusive results
		level = "warning"
	}
	if len(lines) == 0 {
		lines = []string{r.Headline()}
	}
	const maxAnnotations = 10 // GitHub's limit per step
	if len(lines) > maxAnnotations {
		shown := maxAnnotations - 1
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
