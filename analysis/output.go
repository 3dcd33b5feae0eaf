package main

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"
)

// outputFileMode is the permission of the files that an output creates.
const outputFileMode = 0o644

// output is an io.Writer that creates a file atomically: it writes to a temporary file, and keep
// renames that file into place. A killed process or a full disk therefore never leaves a truncated
// table that looks complete. Symbolic links, pipes, devices and stdout are written directly.
//
// Open it, defer discard, write, and call keep on success. writeOutput does all four steps.
//
// A nil *output means that no output was requested. Calling keep or discard on nil does nothing.
type output struct {
	path        string    // final path, or "stdout"
	stdout      io.Writer // set only when writing to stdout
	file        *os.File  // nil for stdout, and after keep or discard
	temporary   bool      // file has a temporary name until keep
	ignoreEPIPE bool      // Write succeeds on a broken pipe; set by openBoth
}

// writeOutput opens an output and lets write fill it. It keeps the file only if write succeeds.
func writeOutput(path string, stdout io.Writer, write func(io.Writer) error) error {
	o, err := openOutput(path, stdout)
	if err != nil {
		return err
	}
	defer o.discard()
	if err := write(o); err != nil {
		return err
	}
	return o.keep()
}

// openOutput opens path for writing. The path "-" means stdout, and "" yields a nil output.
func openOutput(path string, stdout io.Writer) (*output, error) {
	switch path {
	case "":
		return nil, nil
	case "-":
		return &output{path: "stdout", stdout: stdout}, nil
	}
	if err := refuseMeasurements(path); err != nil {
		return nil, err
	}
	o := &output{path: path, temporary: !isSpecialFile(path)}
	if err := o.openFile(); err != nil {
		o.discard()
		return nil, o.writeError(err)
	}
	return o, nil
}

// isSpecialFile reports whether path exists but is not a regular file. A link, a pipe or a device must
// not be replaced by a rename.
func isSpecialFile(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && !info.Mode().IsRegular()
}

// openFile sets o.file to a new temporary file next to o.path, or else to o.path itself.
func (o *output) openFile() (err error) {
	if !o.temporary {
		o.file, err = os.OpenFile(o.path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, outputFileMode)
		return err
	}
	pattern := "." + filepath.Base(o.path) + ".*.tmp"
	o.file, err = os.CreateTemp(filepath.Dir(o.path), pattern)
	if err != nil {
		return err
	}
	return o.file.Chmod(outputFileMode) // CreateTemp uses mode 0600
}

// openBoth opens two outputs. If both are requested, a broken pipe on one does not prevent the other
// from being completed.
func openBoth(pathA, pathB string, stdout io.Writer) (a, b *output, err error) {
	if a, err = openOutput(pathA, stdout); err != nil {
		return nil, nil, err
	}
	if b, err = openOutput(pathB, stdout); err != nil {
		a.discard()
		return nil, nil, err
	}
	if a != nil && b != nil {
		a.ignoreEPIPE = true
		b.ignoreEPIPE = true
	}
	return a, b, nil
}

// Write writes p to the file or to stdout.
func (o *output) Write(p []byte) (int, error) {
	dst := o.stdout
	if o.file != nil {
		dst = o.file
	}
	n, err := dst.Write(p)
	switch {
	case err == nil:
		return n, nil
	case o.ignoreEPIPE && errors.Is(err, syscall.EPIPE):
		return len(p), nil
	}
	return n, o.writeError(err)
}

// keep closes the file and renames it to its final path. On failure it discards the file.
func (o *output) keep() error {
	if o == nil || o.file == nil {
		return nil
	}
	err := o.file.Close()
	if err == nil && o.temporary {
		err = os.Rename(o.file.Name(), o.path)
	}
	if err != nil {
		o.discard()
		return o.writeError(err)
	}
	o.file = nil
	return nil
}

// discard closes the file, and removes it if it has a temporary name. After keep it does nothing,
// so it can be deferred.
func (o *output) discard() {
	if o == nil || o.file == nil {
		return
	}
	_ = o.file.Close() // the content is not needed
	if o.temporary {
		_ = os.Remove(o.file.Name())
	}
	o.file = nil
}

// writeError wraps err with the path that the user gave, hiding the name of the temporary file.
func (o *output) writeError(err error) error {
	if pathErr, ok := errors.AsType[*os.PathError](err); ok {
		err = pathErr.Err
	}
	return &os.PathError{Op: "write", Path: o.path, Err: err}
}

// sameFile reports whether two paths name the same file. The file need not exist yet, but its
// directory must.
func sameFile(a, b string) bool {
	aDir, aErr := os.Stat(filepath.Dir(a))
	bDir, bErr := os.Stat(filepath.Dir(b))
	if aErr != nil || bErr != nil {
		return false
	}
	return os.SameFile(aDir, bDir) && filepath.Base(a) == filepath.Base(b)
}
