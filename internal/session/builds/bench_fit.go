package builds

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/mod/modfile"
)

// addModules lets the worktree require the modules that only s does, such as the library of a new driver. Its own keep their
// versions, since they are a part of what is compared.
func (s Source) addModules(worktree string) error {
	ownFile := filepath.Join(worktree, "go.mod")
	ownText, ownErr := os.ReadFile(ownFile)
	benchText, benchErr := s.read("go.mod")
	if err := errors.Join(ownErr, benchErr); err != nil {
		return err
	}
	own, ownErr := modfile.Parse(ownFile, ownText, nil)
	bench, benchErr := modfile.Parse("go.mod", benchText, nil)
	if err := errors.Join(ownErr, benchErr); err != nil {
		return err
	}
	required := len(own.Require)
	for _, wanted := range bench.Require {
		if !slices.ContainsFunc(own.Require, func(r *modfile.Require) bool { return r.Mod.Path == wanted.Mod.Path }) {
			own.AddNewRequire(wanted.Mod.Path, wanted.Mod.Version, wanted.Indirect)
		}
	}
	if len(own.Require) == required {
		return nil
	}
	sumFile := filepath.Join(worktree, "go.sum")
	ownSums, _ := os.ReadFile(sumFile) // a module without dependencies has none
	benchSums, err := s.read("go.sum")
	if err != nil {
		return err
	}
	return errors.Join(os.WriteFile(ownFile, modfile.Format(own.Syntax), 0o644), os.WriteFile(sumFile, append(ownSums, benchSums...), 0o644))
}
