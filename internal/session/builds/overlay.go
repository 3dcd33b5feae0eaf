package builds

import (
	"encoding/json"
	"os"
	"path/filepath"
)

// overlay is the input of go build -overlay. It lets the compiler see the tree of a commit at the path of the user's checkout,
// which stays untouched.
//
// The path of a package is a part of its key in Go's build cache, and of the program. At the checkout's path, a commit reuses
// every package that go install has compiled from the same source, and equal code gives equal programs. -trimpath gives
// equal programs too, but compiles every package again, the standard library included.
type overlay struct {
	// Replace maps a path in the checkout to the file that is read instead, or to "" to hide a file or directory. The
	// keys are relative: go ignores an absolute one that it spells differently, and would silently build the checkout.
	Replace map[string]string

	tree, checkout string // their roots
}

// writeOverlay writes to file the overlay that shows tree in the place of checkout.
func writeOverlay(file, tree, checkout string) error {
	o := overlay{Replace: map[string]string{}, tree: tree, checkout: checkout}
	if err := o.show("."); err != nil {
		return err
	}
	text, err := json.Marshal(o)
	if err != nil {
		return err
	}
	return os.WriteFile(file, text, 0o644)
}

// show makes dir of the checkout appear to hold just what dir of the tree holds. It replaces equal files too, because the
// user may edit them during the build.
func (o overlay) show(dir string) error {
	wanted, err := os.ReadDir(filepath.Join(o.tree, dir))
	if err != nil {
		return err
	}
	present, _ := os.ReadDir(filepath.Join(o.checkout, dir)) // the checkout may lack the directory
	for _, entry := range present {
		o.Replace[filepath.Join(dir, entry.Name())] = ""
	}
	for _, entry := range wanted {
		path := filepath.Join(dir, entry.Name())
		switch {
		case entry.Name() == ".git":
		case entry.IsDir():
			delete(o.Replace, path)
			if err := o.show(path); err != nil {
				return err
			}
		default:
			o.Replace[path] = filepath.Join(o.tree, path)
		}
	}
	return nil
}
