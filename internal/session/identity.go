package session

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"felix/internal/build"
	"felix/internal/plan/deployment"
	"felix/internal/plan/workload"
	"felix/internal/record/store"
	"felix/internal/small/git"
	"felix/internal/small/optional"
	"felix/internal/small/secret"
)

// Label is the value of the flag --label, by which the user names a session.
type Label string

// LabelHelp is the help text of --label.
const LabelHelp = "name the session `TEXT`; other commands find it by that name"

func (l *Label) String() string { return string(*l) }
func (l *Label) Type() string   { return "text" }

// Set refuses a text that could not be typed again as the name of the session.
func (l *Label) Set(text string) error {
	const maxLen = 100
	unprintable := func(r rune) bool { return !unicode.IsPrint(r) || r == utf8.RuneError }
	switch {
	case text == "" || utf8.RuneCountInString(text) > maxLen || strings.ContainsFunc(text, unprintable):
		return errors.New("want one line of 1 to 100 printable characters")
	case text != strings.TrimSpace(text) || text[0] == '-':
		return errors.New("want no space at either end, and no - at the beginning")
	case text == store.Latest || text == "all" || strings.TrimRight(text, "~^0123456789") == "HEAD":
		return errors.New("this word names other sessions already")
	case secret.Hide(text) != text:
		return errors.New("want a text without credentials")
	}
	*l = Label(text)
	return nil
}

// RevisionOf returns the commit that is checked out where t builds and starts its server. It returns nil if t starts
// none, or if git knows no commit there. Call it before the build, which may change files.
//
// As for git describe, only tracked files make the tree dirty, so what the build leaves behind does not. Nor do sessions.
func RevisionOf(t deployment.Target) *store.Revision {
	if t.Serve == "" {
		return nil
	}
	r := describeCommit(t.Dir(), "HEAD")
	if r != nil {
		status := append([]string{"status", "--porcelain", "--untracked-files=no", "--"}, build.WithoutSessions()...)
		changes, err := git.Runner{Dir: t.Dir(), Timeout: git.QueryTimeout}.Run(status...)
		r.Dirty = changes != "" || err != nil // a tree that was not seen is not known to be clean
		r.Trees = build.TreesOfWork(t.Dir())
	}
	return r
}

// describeCommit returns the commit that ref names in the repository of dir, or nil.
func describeCommit(dir, ref string) *store.Revision {
	out, err := git.Runner{Dir: dir, Timeout: git.QueryTimeout}.Run("log", "-1", "--no-show-signature", "--encoding=UTF-8",
		"--format=%H %ct %s", "--end-of-options", ref, "--")
	commit, rest, _ := strings.Cut(out, " ")
	date, subject, _ := strings.Cut(rest, " ")
	seconds, dateErr := strconv.ParseInt(date, 10, 64)
	if err != nil || dateErr != nil {
		return nil
	}
	subject = strings.Join(strings.FieldsFunc(subject, unicode.IsControl), " ") // it is printed on terminals
	return &store.Revision{Commit: commit, Subject: subject, Date: time.Unix(seconds, 0).UTC()}
}

// revisionOfArm returns the commit of the server that a measures, or nil if that is unknown.
func revisionOfArm(a *Arm) *store.Revision {
	startsFelix := func(c workload.PlannedCase) bool { return c.Case.System == workload.SystemFelix }
	switch {
	case a.Target.Serve != "" && a.BenchBuild == nil:
		return RevisionOf(a.Target)
	case a.Target.Running(), a.Build.Commit == nil, a.Target.Serve == "" && !slices.ContainsFunc(a.Grid.Cells, startsFelix):
		return nil
	}
	r := describeCommit(a.Target.Dir(), *a.Build.Commit)
	if r != nil {
		r.Dirty = optional.OrZero(a.Build.Dirty)
	}
	return r
}
