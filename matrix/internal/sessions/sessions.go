package sessions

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
	"syscall"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/session/lookup"
	"felix/internal/small/typo"
	"felix/matrix/internal/cmd"
)

// Command implements matrix sessions, which lists, shows and removes stored benchmark
// results. It returns the exit code.
func Command(c *cmd.Console, args []string) (int, error) {
	o := &sessionsOptions{}
	f := newSessionsFlags(o)
	if err := cmd.ParseFlags(f, args); err != nil {
		return 0, err
	}
	subcommand := f.Arg(0)
	if f.Changed("yes") && subcommand != "remove" {
		return 0, cli.Usagef("leave --yes out", "--yes works only with remove")
	}
	if subcommand == "" {
		return 0, cli.Usagef(sessionsUsageHint, "sessions: want list, show or remove")
	}
	ids := append(f.Args()[1:], o.names...)
	return cmd.ExitOK, runSessionsSubcommand(c, o, subcommand, ids)
}

const sessionsUsageHint = "matrix sessions --help shows the commands"

// runSessionsSubcommand runs list, show or remove on the sessions that ids name.
func runSessionsSubcommand(c *cmd.Console, o *sessionsOptions, name string, ids []string) error {
	switch name {
	case "list":
		if len(ids) != 0 {
			return idCountError(name, ids)
		}
		return listSessions(o, c.Stdout, c.Stderr)
	case "show":
		if len(ids) != 1 {
			return idCountError(name, ids)
		}
		return showSession(lookup.Finder{Root: o.results, Say: c.Logf}, ids[0], c.Stdout, c.Stderr)
	case "remove":
		if len(ids) == 0 {
			return idCountError(name, ids)
		}
		return removeSessions(c, o, ids)
	}
	hint := sessionsUsageHint
	if nearest := typo.Nearest(name, []string{"list", "show", "remove"}); nearest != "" {
		hint = "did you mean " + nearest + "?"
	}
	return cli.Usagef(hint, "sessions %s: want list, show or remove", name)
}

func idCountError(subcommand string, ids []string) error {
	return cli.Usagef(sessionsUsageHint, "sessions %s: wrong number of ids: %d", subcommand, len(ids))
}

// sessionsOptions holds the flags of matrix sessions.
type sessionsOptions struct {
	results string
	names   []string // --session
	yes     bool
}

func newSessionsFlags(o *sessionsOptions) *pflag.FlagSet {
	f := cli.NewFlagSet("matrix sessions")
	f.StringVar(&o.results, "results", "results", "directory that holds the sessions")
	f.StringArrayVar(&o.names, "session", nil, "the same as the argument `SESSION`; repeatable")
	f.BoolVar(&o.yes, "yes", false, "remove without asking")
	return f
}

func Help(bool) string {
	return `matrix sessions lists, shows and removes sessions.

usage: matrix sessions list [--results DIR]
       matrix sessions show SESSION [--results DIR]
       matrix sessions remove SESSION... [--yes]

` + lookup.Help + "\n\n" + cli.FlagHelp(newSessionsFlags(&sessionsOptions{}))
}

// removeSessions deletes the given sessions. Unless --yes is given, it asks for confirmation of
// each deletion and stops at the first "no".
func removeSessions(c *cmd.Console, o *sessionsOptions, ids []string) error {
	var found []*store.Session
	for _, id := range ids { // find all sessions first, so that a wrong id deletes nothing
		s, err := lookup.Finder{Root: o.results, Exactly: true, Say: c.Logf}.Session(id)
		if err != nil {
			return withSessionsHint(err)
		}
		found = append(found, s)
	}
	answers := bufio.NewReader(c.Stdin)
	for _, s := range found {
		if !o.yes && !confirmRemoval(s, answers, c.Stdout) {
			return fmt.Errorf("%s is left as it is", s.Dir)
		}
		if err := removeSession(s); err != nil {
			return err
		}
		fmt.Fprintf(c.Stdout, "removed %s\n", s.Dir)
	}
	return nil
}

// confirmRemoval asks the user whether s may be deleted.
func confirmRemoval(s *store.Session, answers *bufio.Reader, stdout io.Writer) bool {
	fmt.Fprintf(stdout, "remove session %s, %s, with %s lines of records (%.1f MB)? [y/N] ",
		s.SessionID, s.Dir, countLines(s.RecordsPath()), megabytes(s.Dir))
	line, _ := answers.ReadString('\n') // no answer means no
	fmt.Fprintln(stdout)
	answer := strings.ToLower(strings.TrimSpace(line))
	return answer == "y" || answer == "yes"
}

// removeSession deletes a session, unless another matrix process is using its directory.
func removeSession(s *store.Session) error {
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

func withSessionsHint(err error) error {
	return cli.Usagef("matrix sessions list shows the sessions", "%w", err)
}

// plannedTrials returns the number of trials planned for the whole session, or 0 if it has no plan.
func plannedTrials(s *store.Session) int {
	if s.Grid == nil || s.Trials == nil || s.Grid.Adaptive {
		return 0
	}
	return *s.Trials * len(s.Grid.Cases)
}

// countLines returns the number of lines in file, formatted for display, or "?" if the file cannot
// be read. Counting lines is faster than parsing the records.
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

// megabytes returns the total size of the files under dir, in MB. A program that several sessions share counts in equal parts
// for each. It skips files that cannot be read.
func megabytes(dir string) float64 {
	size := int64(0)
	// WalkDir cannot fail, because the callback never returns an error.
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return nil
		}
		if info, err := d.Info(); err == nil {
			size += info.Size() / int64(max(1, info.Sys().(*syscall.Stat_t).Nlink))
		}
		return nil
	})
	return float64(size) / 1e6
}
