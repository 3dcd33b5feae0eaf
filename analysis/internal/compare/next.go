package compare

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"

	"felix/internal/judge/contrast"
	"felix/internal/plan/deployment"
	"felix/internal/plan/workload"
	"felix/internal/record/store"
	"felix/internal/small/phrase"
)

// Next returns the command that measures in pairs what two sessions have left open: the case with the largest such change,
// in a main metric if there is one. It returns "" if nothing is open, and for two systems, which have RankHint.
func (c *Comparison) Next() string {
	open := func(r Row) bool { return !r.Counted && (r.Finding == contrast.Unclear || r.Finding == Few) }
	i := slices.IndexFunc(c.Rows, func(r Row) bool { return r.Main && open(r) })
	if i < 0 {
		i = slices.IndexFunc(c.Rows, open)
	}
	if i < 0 || c.Paired() || c.Sides.Named() {
		return ""
	}
	measured := c.Rows[i].Base.Case.Case
	return phrase.Shell(slices.Concat([]string{"matrix", "ab"}, c.armArgs(&measured), measured.Args())...)
}

// armArgs names the two servers for matrix ab. What the sessions do not tell is a placeholder in capitals.
func (c *Comparison) armArgs(measured *workload.Case) []string {
	base, head := c.Base.target(), c.Head.target()
	from, to := c.Base.commit(), c.Head.commit()
	switch commits := head.Build != "" && from != "" && to != ""; {
	case commits && head.File != "":
		return []string{"--target", head.File, from, to}
	case commits:
		return []string{"--repo", filepath.Clean(head.Dir()), "--build", head.Build, "--serve", head.Serve, from, to}
	case base.File != "" && head.File != "" && base.File != head.File:
		return []string{"--base-target", base.File, "--head-target", head.File}
	case measured.System != workload.SystemFelix || head.Running() || head.Serve != "":
		return []string{"--base-target", "BASE.yml", "--head-target", "HEAD.yml"}
	}
	return []string{"--base", c.Base.build("BASE"), "--head", c.Head.build("HEAD")}
}

// target returns the server that the session was given, or the zero value if that is not known.
func (s Side) target() (t deployment.Target) {
	if !s.hasOneServer() {
		return t
	}
	text, err := os.ReadFile(filepath.Join(s.Session.Dir, store.TargetFile))
	if err != nil || json.Unmarshal(text, &t) != nil {
		return deployment.Target{}
	}
	return t
}

// commit returns the commit from which the side's server can be built again, or "".
func (s Side) commit() string {
	if !s.hasOneServer() || s.Session.Server == nil || s.Session.Server.Dirty {
		return ""
	}
	return s.Session.Server.Short()
}

// build names the side's Felix by the binary that the session has kept, or else by its commit.
func (s Side) build(placeholder string) string {
	if s.hasOneServer() {
		kept := filepath.Join(s.Session.Dir, "latencydemo")
		if _, err := os.Stat(kept); err == nil {
			return kept
		}
	}
	if state := StateOf(&s.Cells[0]); state.Commit != "" && !state.Dirty {
		return store.Revision{Commit: state.Commit}.Short()
	}
	return placeholder
}
