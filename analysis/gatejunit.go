package main

import (
	"encoding/xml"
	"fmt"
	"io"
	"strings"

	"felix/internal/gate"
	"felix/internal/verdict"
)

// writeJUnit writes the verdict of a performance regression gate as a JUnit XML file. The file has one
// test for the overall verdict, and one test per metric and benchmark case.
//
// With more than two arms (the versions being compared), the metric tests are repeated for every pair of
// arms. Such a test fails if the second arm is worse than the first.
func writeJUnit(w io.Writer, result gate.Result) error {
	suite := junitSuite{Name: "felix gate"}
	switch r := result.(type) {
	case gate.TwoArms:
		suite.onInconclusive = r.Inconclusive
		suite.addVerdict(result)
		for i := range r.Metrics {
			metric := &r.Metrics[i]
			suite.addMetric(metric.Cell, metric)
		}
	case gate.ManyArms:
		suite.onInconclusive = r.Inconclusive
		suite.addVerdict(result)
		for _, pair := range r.Comparisons {
			for i := range pair.Metrics {
				metric := &pair.Metrics[i].Result
				class := fmt.Sprintf("%s against %s: %s", pair.B, pair.A, metric.Cell)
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

	// onInconclusive decides whether an inconclusive test passes, fails or is skipped.
	onInconclusive verdict.OnInconclusive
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
	s.add("verdict", r.Headline(), outcome, strings.Join(reasons, "; "))
}

// addMetric appends the test for one metric of one benchmark case.
func (s *junitSuite) addMetric(class string, m *verdict.MetricResult) {
	outcome := m.Outcome
	if outcome == verdict.CannotJudge { // the test for the whole gate already reports the error
		outcome = verdict.Inconclusive
	}
	s.add(class, string(m.Metric), outcome, m.String())
}

// add appends a test with the given outcome. The message is omitted if the test passed.
func (s *junitSuite) add(class, name string, outcome verdict.Outcome, message string) {
	test := junitCase{Class: class, Name: name}
	text := &junitText{Message: message}
	exitCode := s.onInconclusive.ExitCode(outcome)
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
