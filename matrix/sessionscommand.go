package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cells"
	"felix/internal/cli"
	"felix/internal/optional"
	"felix/internal/phrase"
	"felix/internal/runrecord"
	"felix/internal/session"
	"felix/internal/settings"
)

// sessionsCommand implements matrix sessions, which lists, shows and removes stored benchmark results, and returns the exit
// code. A session is a directory of results. It holds one record (a line of JSON) per trial (a single measurement).
func sessionsCommand(c *console, args []string) (int, error) {
	o := &sessionsOptions{}
	f := newSessionsFlags(o)
	err := parseFlags(f, args)
	if err != nil {
		return 0, err
	}
	const help = "matrix sessions --help shows the commands"
	command := f.Arg(0) // "" if there is none
	var ids []string
	if f.NArg() > 1 {
		ids = f.Args()[1:]
	}
	switch {
	case f.Changed("yes") && command != "remove":
		err = cli.Usagef("leave --yes out", "--yes works only with remove")
	case command == "list" && len(ids) == 0:
		err = listSessions(o, c.stdout, c.stderr)
	case command == "show" && len(ids) == 1:
		err = showSession(o, ids[0], c.stdout, c.stderr)
	case command == "remove" && len(ids) > 0:
		err = removeSessions(o, ids, c.stdin, c.stdout)
	case command == "list" || command == "show" || command == "remove": // wrong number of ids
		err = cli.Usagef(help, "sessions %s: wrong number of ids: %d", command, len(ids))
	case command == "":
		err = cli.Usagef(help, "sessions: want list, show or remove")
	default:
		hint := help
		if nearest := settings.Nearest(command, []string{"list", "show", "remove"}); nearest != "" {
			hint = "did you mean " + nearest + "?"
		}
		err = cli.Usagef(hint, "sessions %s: want list, show or remove", command)
	}
	return exitOK, err
}

// sessionsOptions holds the flags of matrix sessions.
type sessionsOptions struct {
	results string
	yes     bool
}

func newSessionsFlags(o *sessionsOptions) *pflag.FlagSet {
	f := newFlagSet("matrix sessions")
	f.StringVar(&o.results, "results", "results", "directory that holds the sessions")
	f.BoolVar(&o.yes, "yes", false, "remove without asking")
	return f
}

func sessionsHelp(bool) string {
	return `matrix sessions lists, shows and removes sessions.

usage: matrix sessions list [--results DIR]
       matrix sessions show ID [--results DIR]
       matrix sessions remove ID... [--yes]

ID is a session's id or its beginning, its short id (the last 8 digits), the beginning of its
directory's name, a directory, or "latest", the newest session of a grid.

` + newSessionsFlags(&sessionsOptions{}).FlagUsages()
}

// listSessions prints a table of all sessions, the newest first.
func listSessions(o *sessionsOptions, stdout, stderr io.Writer) error {
	all, broken, err := runrecord.Sessions(o.results)
	if err != nil {
		return cli.Usagef("name the directory that holds the sessions with --results", "%w", err)
	}
	printBroken(stderr, broken)
	if len(all) == 0 {
		fmt.Fprintf(stderr, "matrix: no session in %s\n", o.results)
		return nil
	}
	w := tabwriter.NewWriter(stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "id\tstarted\tkind\tgrid\tlines\tplanned\tsize\tdirectory")
	for _, s := range all {
		grid, planned := "-", "-"
		if s.Grid != nil {
			grid = s.Grid.Name
		}
		if n := plannedTrials(s); n > 0 {
			planned = fmt.Sprint(n)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%.1f MB\t%s\n",
			runrecord.ShortID(s.SessionID), s.StartedAt.Local().Format("2006-01-02 15:04"), s.Kind,
			grid, countLines(s.RecordsPath()), planned, megabytes(s.Dir), s.Dir)
	}
	return w.Flush()
}

// printBroken warns about directories whose session.json cannot be read.
func printBroken(stderr io.Writer, broken []*runrecord.SessionError) {
	for _, b := range broken {
		fmt.Fprintf(stderr, "matrix: %v\n", b)
	}
}

// plannedTrials returns the total number of trials planned for all cells (benchmark cases), or 0 if the session has no plan.
func plannedTrials(s *runrecord.Session) int {
	if s.Grid == nil || s.Trials == nil {
		return 0
	}
	return *s.Trials * len(s.Grid.Cells)
}

// countLines returns the number of lines in file, formatted for display, or "?" if the file cannot be read. Counting lines is
// faster than parsing the records.
func countLines(file string) string {
	f, err := os.Open(file)
	if errors.Is(err, fs.ErrNotExist) {
		return "0"
	}
	if err != nil {
		return "?"
	}
	defer f.Close()
	lines := 0
	buf := make([]byte, 256<<10)
	for {
		n, err := f.Read(buf)
		lines += bytes.Count(buf[:n], []byte("\n"))
		switch {
		case errors.Is(err, io.EOF):
			return fmt.Sprint(lines)
		case err != nil:
			return "?"
		}
	}
}

// megabytes returns the total size of the files under dir, in MB. It skips files that cannot be read.
func megabytes(dir string) float64 {
	size := int64(0)
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error { // the callback never returns an error
		if err == nil && d.Type().IsRegular() {
			if info, err := d.Info(); err == nil {
				size += info.Size()
			}
		}
		return nil
	})
	return float64(size) / 1e6
}

// showSession prints the metadata of a session, followed by a table of its results.
func showSession(o *sessionsOptions, id string, stdout, stderr io.Writer) error {
	s, broken, err := runrecord.FindSession(o.results, id)
	printBroken(stderr, broken) // the user may have meant one of the broken sessions
	if err != nil {
		return withSessionsHint(err)
	}
	printLine(stdout, "session", "%s", s.SessionID)
	printLine(stdout, "directory", "%s (%.1f MB)", s.Dir, megabytes(s.Dir))
	printLine(stdout, "kind", "%s", s.Kind)
	printLine(stdout, "started", "%s", s.StartedAt.Local().Format(time.RFC3339))
	switch {
	case s.EndedAt != nil:
		printLine(stdout, "ended", "%s", s.EndedAt.Local().Format(time.RFC3339))
	case s.Kind == runrecord.SessionKindSingle:
		printLine(stdout, "ended", "never: latencydemo --session can add runs at any time")
	default:
		printLine(stdout, "ended", "not yet: it is running, or was killed")
	}
	if s.Grid != nil {
		printLine(stdout, "grid", "%s (%s), %d cells", s.Grid.Name, phrase.ShortHash(s.Grid.Digest), len(s.Grid.Cells))
	}
	if s.Order != nil {
		order := *s.Order
		if s.Seed != nil {
			order += fmt.Sprintf(", seed %d", *s.Seed)
		}
		printLine(stdout, "order", "%s", order)
	}
	printLine(stdout, "host", "%s", s.Host.Fingerprint)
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
	if err := printOutcomes(s, stdout, stderr); err != nil {
		return err
	}
	return writeTable(stdout, s)
}

func withSessionsHint(err error) error {
	return cli.Usagef("matrix sessions list shows the sessions", "%w", err)
}

func printLine(w io.Writer, name, format string, args ...any) {
	fmt.Fprintf(w, "%-10s %s\n", name, fmt.Sprintf(format, args...))
}

// printOutcomes prints how many trials were valid, invalid, failed or interrupted. It reports unreadable records on stderr.
func printOutcomes(s *runrecord.Session, stdout, stderr io.Writer) error {
	var records, valid, invalid, failed, interrupted int
	err := session.ReadRecords(s, func(_ int, r *runrecord.Record) error {
		records++
		switch o := session.OutcomeOf(r); {
		case o.Interrupted:
			interrupted++
		case o.Failed:
			failed++
		case o.Valid:
			valid++
		default:
			invalid++
		}
		return nil
	}, func(message string) { fmt.Fprintf(stderr, "matrix: %s\n", message) })
	if err != nil {
		return err
	}
	planned := ""
	if n := plannedTrials(s); n > 0 {
		planned = fmt.Sprintf(" for %d planned trials", n)
	}
	printLine(stdout, "records", "%d%s: %d valid, %d invalid, %d failed, %d interrupted",
		records, planned, valid, invalid, failed, interrupted)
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

// writeTable prints the session's results, one row per cell. It skips unreadable records silently, because the user has already
// been warned about them.
func writeTable(w io.Writer, s *runrecord.Session) error {
	group := cells.NewGrouper()
	empty := true
	err := session.ReadRecords(s, func(_ int, r *runrecord.Record) error {
		group.Add(r)
		empty = false
		return nil
	}, func(_ string) {}) // discard warnings
	if err != nil || empty {
		return err
	}
	rows := group.Cells()
	var keys []string            // cell keys, in grid order
	names := map[string]string{} // cell names by key
	if s.Grid != nil {
		for _, c := range s.Grid.Cells {
			keys = append(keys, c.Key)
			names[c.Key] = c.Name
		}
	}
	cells.InOrder(rows, keys) // the trials ran in random order
	return cells.Table{Cells: rows, Names: names}.Write(w)
}

// removeSessions deletes the given sessions. Unless --yes is given, it asks for confirmation of each deletion and stops at the
// first "no".
func removeSessions(o *sessionsOptions, ids []string, stdin io.Reader, stdout io.Writer) error {
	var found []*runrecord.Session
	for _, id := range ids { // find all sessions first, so that a wrong id deletes nothing
		s, _, err := runrecord.FindSession(o.results, id)
		if err != nil {
			return withSessionsHint(err)
		}
		found = append(found, s)
	}
	answers := bufio.NewReader(stdin)
	for _, s := range found {
		if !o.yes {
			fmt.Fprintf(stdout, "remove session %s, %s, with %s lines of records (%.1f MB)? [y/N] ",
				s.SessionID, s.Dir, countLines(s.RecordsPath()), megabytes(s.Dir))
			answer, _ := answers.ReadString('\n') // no answer means no
			fmt.Fprintln(stdout)
			answer = strings.ToLower(strings.TrimSpace(answer))
			if answer != "y" && answer != "yes" {
				return fmt.Errorf("%s is left as it is", s.Dir)
			}
		}
		if err := removeSession(s); err != nil {
			return err
		}
		fmt.Fprintf(stdout, "removed %s\n", s.Dir)
	}
	return nil
}

// removeSession deletes a session, unless another matrix process is using its directory.
func removeSession(s *runrecord.Session) error {
	release, err := session.HoldDir(context.Background(), s.Dir)
	if err != nil {
		return err
	}
	defer release()
	if err := os.RemoveAll(s.Dir); err != nil {
		return fmt.Errorf("remove session: %w", err)
	}
	return nil
}
