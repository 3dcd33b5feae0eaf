package ab

import (
	"cmp"
	"fmt"
	"strings"

	"felix/internal/cli"
	"felix/internal/session/builds"
	"felix/internal/small/phrase"
	"felix/matrix/internal/engine"
)

// splitBranches reads a base of the form BASE...HEAD as git diff does. Without HEAD, head is what it would be anyway.
func (o *Options) splitBranches() error {
	base, head, found := strings.Cut(o.Base, "...")
	switch {
	case !found || Exists(o.Base):
		return nil
	case base == "":
		return cli.Usagef("write it as main...HEAD", "%q names no base", o.Base)
	case head != "" && o.Head != "":
		return cli.Usagef("write it as main...HEAD", "%s and %s both name head", o.Base, o.Head)
	}
	o.Base, o.Head, o.fromBranchPoint = base, cmp.Or(head, o.Head), true
	return nil
}

// moveToBranchPoint replaces base by the commit at which head has left it, if the user has asked for that.
func (o *Options) moveToBranchPoint() (err error) {
	if o.fromBranchPoint {
		o.Base, err = builds.Repo{Dir: o.Repo}.BranchPoint(o.Base, cmp.Or(o.Head, "HEAD"))
	}
	return err
}

// noteUncommitted counts the changed files if the user has named as head the commit that is checked out, and so leaves them out.
func (p *planner) noteUncommitted() error {
	repo, head := builds.Repo{Dir: p.opts.Repo}, p.Arms.Head()
	if p.opts.Head == "" || p.opts.headSession != nil {
		return nil
	}
	if checkedOut, _ := repo.Commit("HEAD"); checkedOut == "" || checkedOut != cmp.Or(head.Commit, head.Source.Commit) {
		return nil
	}
	work, err := repo.Work()
	p.Uncommitted = len(work.Changed)
	return err
}

// noteMissingCommits says if base has commits that head lacks, whose gains would pass for losses of head.
func (p *planner) noteMissingCommits() error {
	commitOf := func(a *engine.Arm) string { return cmp.Or(a.Commit, a.Source.Commit) }
	o, base, head := p.opts, commitOf(p.Arms[0]), commitOf(p.Arms.Head())
	if isCheckout := head == "" && p.Arms.Head().Source.File == ""; isCheckout {
		head = "HEAD"
	}
	if len(p.Arms) != 2 || base == "" || head == "" || o.Base == "" || o.headSession != nil {
		return nil
	}
	onlyBase, onlyHead := builds.Repo{Dir: o.Repo}.Apart(base, head)
	if onlyBase == 0 {
		return nil
	}
	p.Behind = fmt.Sprintf("head lacks %s of base, whose gains count against head", phrase.Count(onlyBase, "commit"))
	if onlyHead > 0 || o.Head == "" {
		p.Behind += "; " + phrase.Shell(o.Base+"..."+o.Head) + " judges from the branch point"
	}
	return nil
}
