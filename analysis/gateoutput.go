package main

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"felix/internal/gate"
	"felix/internal/verdict"
)

// exitRegression is the exit code of a failed performance regression gate.
const exitRegression = 1

// writeResult writes the verdict of the gate, which decides whether a change made a benchmark slower.
// Two of the formats are meant for CI services: "junit" for test reports, and "github" for GitHub
// Actions annotations.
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

// maxAnnotations is the number of annotations that GitHub displays per workflow step.
const maxAnnotations = 10

// writeAnnotations writes each reason for the verdict as a GitHub workflow command, which GitHub displays
// as an annotation:
//
//	::error title=TITLE::REASON
func writeAnnotations(w io.Writer, r gate.Result) error {
	messageEscaper := strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A")
	// The title is a property of the command, where ":" and "," are separators too.
	titleEscaper := strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A", ":", "%3A", ",", "%2C")

	level := annotationLevel(r)
	title := titleEscaper.Replace("felix gate: " + r.Headline())
	for _, message := range annotationMessages(r) {
		_, err := fmt.Fprintf(w, "::%s title=%s::%s\n", level, title, messageEscaper.Replace(message))
		if err != nil {
			return err
		}
	}
	return nil
}

// annotationLevel returns the severity with which GitHub displays the verdict.
func annotationLevel(r gate.Result) string {
	outcome, _ := r.Why()
	switch {
	case outcome == verdict.Pass:
		return "notice"
	case outcome == verdict.Inconclusive && r.ExitCode() != exitRegression:
		return "warning" // this gate tolerates inconclusive results
	default:
		return "error"
	}
}

// annotationMessages returns the reasons for the verdict, or its headline if there are none. If the
// reasons exceed maxAnnotations, the last message counts those that were left out.
func annotationMessages(r gate.Result) []string {
	_, reasons := r.Why()
	if len(reasons) == 0 {
		return []string{r.Headline()}
	}
	if len(reasons) <= maxAnnotations {
		return reasons
	}
	shown := slices.Clone(reasons[:maxAnnotations-1])
	return append(shown, fmt.Sprintf("and %d more reasons", len(reasons)-len(shown)))
}
