package build

import (
	"slices"

	"felix/internal/small/git"
)

// sessionsAnywhere matches the directories of sessions, wherever a server's repository keeps them.
const sessionsAnywhere = "**/2???????T??????Z-*/**"

// belowResults begins with a wildcard, because git add fails if a pattern names an ignored directory, even to exclude it.
const belowResults = "[r]esults/**"

// WithoutSessions returns git's pathspecs for all files of a repository but its stored sessions.
func WithoutSessions() []string {
	return []string{":/", ":(top,exclude,glob)" + belowResults, ":(top,exclude,glob)" + sessionsAnywhere}
}

// TreesOfWork returns the ids that git's tree would have if the working tree around dir were committed: first with the tracked
// files, and then with the new ones too, if there are any. Sessions do not count. It leaves out what git cannot tell in time.
func TreesOfWork(dir string) (trees []string) {
	root, err := git.Runner{Dir: dir, Timeout: git.QueryTimeout}.Run("rev-parse", "--show-toplevel")
	if err != nil {
		return nil
	}
	_ = checkout{root: root}.withTempIndex("HEAD", func(index tempIndex) error {
		quick := git.Runner{Dir: root, Env: index.env, Timeout: git.QueryTimeout}
		staged, err := git.Runner{Dir: root, Timeout: git.QueryTimeout}.Run("diff", "--cached", "--name-only", "--no-renames", "--diff-filter=A", "-z")
		if err != nil {
			return err
		}
		if staged != "" {
			if _, err := quick.Run(append([]string{"update-index", "--add", "--remove", "--"}, splitAtNul(staged)...)...); err != nil {
				return err
			}
		}
		for _, which := range []string{"--update", "--all"} {
			if _, err := quick.Run(append([]string{"add", which, "--"}, WithoutSessions()...)...); err != nil {
				return err
			}
			tree, err := index.treeWithoutSessions()
			if err != nil {
				return err
			}
			trees = append(trees, tree)
		}
		return nil
	})
	return slices.Compact(trees)
}

// TreesOfCommit returns the ids by which a session may know the files of a commit of the repository around dir: with all of them,
// without resultsDir, and without any session. It leaves out what git cannot tell.
func TreesOfCommit(dir, commit string) (trees []string) {
	repo := git.Runner{Dir: dir, Timeout: git.QueryTimeout}
	whole, err := repo.Run("rev-parse", "--verify", "--end-of-options", commit+"^{tree}")
	if err != nil {
		return nil
	}
	trees = []string{whole}
	if root, err := repo.Run("rev-parse", "--show-toplevel"); err == nil {
		_ = checkout{root: root}.withTempIndex(commit, func(index tempIndex) error {
			withoutResults, _ := index.git("write-tree")
			withoutSessions, err := index.treeWithoutSessions()
			trees = append(trees, withoutResults, withoutSessions)
			return err
		})
	}
	return slices.Compact(slices.DeleteFunc(trees, func(tree string) bool { return tree == "" }))
}

func (x tempIndex) treeWithoutSessions() (string, error) {
	if _, err := x.git("rm", "-r", "-q", "-f", "--cached", "--ignore-unmatch", "--", resultsDir, ":(glob)"+sessionsAnywhere); err != nil {
		return "", err
	}
	return x.git("write-tree")
}
