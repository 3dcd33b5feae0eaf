package build

import (
	"errors"
	"runtime/debug"
	"strconv"
)

// stamp is the version control information that go build and go install embed in a binary, unless -buildvcs=false is
// given. Binaries of go run and go test have no stamp.
type stamp struct {
	commit   string
	modified bool // the checkout had uncommitted changes, in any directory
}

// stampOf extracts the stamp from info, which may be nil. ok is false if there is no valid stamp.
func stampOf(info *debug.BuildInfo) (s stamp, ok bool) {
	if info == nil {
		return stamp{}, false
	}
	modified := ""
	for _, setting := range info.Settings {
		switch setting.Key {
		case "vcs.revision":
			s.commit = setting.Value
		case "vcs.modified":
			modified = setting.Value
		}
	}
	var err error
	s.modified, err = strconv.ParseBool(modified)
	return s, err == nil && isDigest(s.commit)
}

// fillFromStamp takes the commit from the stamp, which is valid wherever the binary runs.
//
// The stamp has no digests (hashes of the source), so they are computed from the repository that contains dir: from the
// commit for a clean build, or from the working tree for a build with uncommitted changes. If that fails, the digests
// stay nil and a warning is added.
func (id *Identity) fillFromStamp(dir string, s stamp, b binary) {
	id.Source = SourceStamp
	id.Commit, id.Dirty = &s.commit, &s.modified
	c, err := openCheckout(dir)
	if err != nil {
		id.warn("tree of the build unknown: " + err.Error())
		return
	}
	var d digests
	if s.modified {
		d, err = c.digestsOfWorkingTree(s, b)
	} else {
		d, err = c.digestsOfCommit(s.commit)
	}
	if err != nil {
		id.warn("tree of the build unknown: " + err.Error())
		return
	}
	id.TreeDigest, id.BenchDigest = &d.tree, &d.bench
}

// digestsOfWorkingTree returns the digests of the files in c, including uncommitted changes. It fails unless b, whose
// stamp is s, was built from exactly these files.
func (c checkout) digestsOfWorkingTree(s stamp, b binary) (d digests, err error) {
	if err := c.checkSourceOf(b); err != nil {
		return d, err
	}
	// checkSourceOf only compares modification times, and a copied binary looks newer than it is. The uncommitted changes
	// may therefore have been reverted unnoticed. Catch the one provable case: a clean checkout of the stamped commit.
	status, err := git(c.root, nil, "status", "--porcelain")
	if err != nil {
		return d, err
	}
	head, err := git(c.root, nil, "rev-parse", "--verify", "HEAD^{commit}")
	if err != nil {
		return d, err
	}
	if status == "" && head == s.commit {
		return d, errors.New("it was built with uncommitted changes, which the checkout no longer has")
	}
	return c.currentDigests()
}

// fillFromGit takes the identity from the checkout that contains dir, but only if b is known to have been built from the
// files now in that checkout. A binary may be weeks older than the checkout.
func (id *Identity) fillFromGit(dir string, b binary) {
	c, err := openCheckout(dir)
	if err != nil {
		id.warn("identity unknown: " + err.Error() + "; scripts/task build stores the commit in the binary")
		return
	}
	if err := c.checkSourceOf(b); err != nil {
		id.warn("identity unknown: " + err.Error())
		return
	}
	commit, dirty, err := c.state()
	if err != nil {
		id.warn("identity unknown: " + err.Error())
		return
	}
	d, err := c.currentDigests()
	if err != nil {
		id.warn("identity unknown: " + err.Error())
		return
	}
	id.Source = SourceGit
	id.Commit, id.Dirty, id.TreeDigest, id.BenchDigest = &commit, &dirty, &d.tree, &d.bench
}
