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
	// Replace maps a path in the checkout to the file that is read instead, or to "" to hide a file or directory.
	Replace map[string]string
}

// writeOverlay writes to file the overlay that shows tree in the place of checkout.
func writeOverlay(file, tree, checkout string) error {
	o := overlay{Replace: map[string]string{}}
	if err := o.show(tree, checkout); err != nil {
		return err
	}
	text, err := json.Marshal(o)
	if err != nil {
		return err
	}
	return os.WriteFile(file, text, 0o644)
}

// show makes the directory place appear to hold just what dir holds. It replaces equal files too, because the user may edit
// them during the build.
func (o overlay) show(dir, place string) error {
	wanted, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	present, _ := os.ReadDir(place) // the checkout may lack the directory
	for _, entry := range present {
		o.Replace[filepath.Join(place, entry.Name())] = ""
	}
	for _, entry := range wanted {
		actual, seen := filepath.Join(dir, entry.Name()), filepath.Join(place, entry.Name())
		switch {
		case entry.Name() == ".git":
		case entry.IsDir():
			delete(o.Replace, seen)
			if err := o.show(actual, seen); err != nil {
				return err
			}
		default:
			o.Replace[seen] = actual
		}
	}
	return nil
}
