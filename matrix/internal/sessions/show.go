package sessions

import (
	"fmt"
	"io"
	"strings"
	"time"

	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/session/lookup"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
	"felix/matrix/internal/cmd"
)

// showSession prints the metadata of a session, followed by a table of its results.
func showSession(finder lookup.Finder, name string, stdout, stderr io.Writer) error {
	s, err := finder.Session(name)
	if err != nil {
		return withSessionsHint(err)
	}
	printSessionMetadata(stdout, s)
	if err := printOutcomes(s, stdout, stderr); err != nil {
		return err
	}
	return cmd.WriteTable(stdout, s)
}

// printSessionMetadata prints what session.json says about a session, one item per line.
func printSessionMetadata(stdout io.Writer, s *store.Session) {
	printLine(stdout, "session", "%s", s.SessionID)
	if s.Label != "" {
		printLine(stdout, "label", "%s", s.Label)
	}
	if r := s.Server; r != nil {
		printLine(stdout, "server", "commit %s of %s: %s", r.Short(), r.Date.Local().Format(time.DateOnly), r.Subject)
	}
	printLine(stdout, "directory", "%s (%.1f MB)", s.Dir, megabytes(s.Dir))
	printLine(stdout, "kind", "%s", kindOf(s))
	printLine(stdout, "started", "%s", s.StartedAt.Local().Format(time.RFC3339))
	printLine(stdout, "ended", "%s", sessionEndText(s))
	if s.Grid != nil {
		printLine(stdout, "grid", "%s (%s), %d cases", s.Grid.Name, phrase.ShortHash(s.Grid.Digest), len(s.Grid.Cases))
	}
	if s.Order != nil {
		order := *s.Order
		if s.Seed != nil {
			order += fmt.Sprintf(", seed %d", *s.Seed)
		}
		printLine(stdout, "order", "%s", order)
	}
	printLine(stdout, "host", "%s", s.Host.ID())
	printLine(stdout, "build", "%s", buildText(&s.Build))
	if s.BinarySHA256 != nil {
		printLine(stdout, "binary", "%s", *s.BinarySHA256)
	}
	if len(s.Command) > 0 {
		printLine(stdout, "command", "%s", strings.Join(s.Command, " "))
	}
	for _, note := range s.Notes {
		printLine(stdout, "note", "%s", note)
	}
}

// sessionEndText says when a session ended, or why it has not.
func sessionEndText(s *store.Session) string {
	switch {
	case s.EndedAt != nil:
		return s.EndedAt.Local().Format(time.RFC3339)
	case s.Kind == store.SessionKindSingle:
		return "never: latencydemo --session can add runs at any time"
	default:
		return "not yet: it is running, or was killed"
	}
}

func printLine(w io.Writer, name, format string, args ...any) {
	fmt.Fprintf(w, "%-10s %s\n", name, fmt.Sprintf(format, args...))
}

// printOutcomes prints how many trials were valid, invalid, failed or interrupted. It reports unreadable records on stderr.
func printOutcomes(s *store.Session, stdout, stderr io.Writer) error {
	records, with := 0, map[runrecord.Outcome]int{}
	countRecord := func(_ int, r *runrecord.Record) error {
		records++
		with[r.Outcome()]++
		return nil
	}
	warn := func(message string) { fmt.Fprintf(stderr, "matrix: %s\n", message) }
	if err := session.ReadRecords(s, countRecord, warn); err != nil {
		return err
	}
	planned := ""
	if n := plannedTrials(s); n > 0 {
		planned = fmt.Sprintf(" for %d planned trials", n)
	}
	printLine(stdout, "records", "%d%s: %d valid, %d invalid, %d failed, %d interrupted",
		records, planned, with[runrecord.Valid], with[runrecord.Invalid], with[runrecord.Failed], with[runrecord.Interrupted])
	return nil
}

// buildText describes a build by its commit, the digest of its source tree and the digest of its benchmark code.
func buildText(b *runrecord.Build) string {
	text := "commit " + phrase.ShortHash(optional.Text(b.Commit))
	if optional.OrZero(b.Dirty) { // built with uncommitted changes
		text += " DIRTY"
	}
	tree := phrase.ShortHash(optional.Text(b.TreeDigest))
	bench := phrase.ShortHash(optional.Text(b.BenchDigest))
	return text + " tree " + tree + " bench " + bench
}
