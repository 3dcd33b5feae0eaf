package main

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"
)

// output is a file that gets its name only when it is complete. So a killed process or a full disk never leaves half a
// table that looks complete. Symbolic links, pipes, devices and stdout ("-") are written directly.
//
// If the user wants no output, the *output is nil. Its methods keep and discard then do nothing.
type output struct {
	path      string
	stdout    io.Writer
	file      *os.File // nil for stdout, and after keep or discard
	temporary bool     // whether file has a temporary name until keep
	// ignoreEPIPE makes Write go on if the reader of a pipe stops, because a second output must still be completed.
	ignoreEPIPE bool
}

// openOutput opens path for writing. It returns nil if path is "".
func openOutput(path string, stdout io.Writer) (*output, error) {
	switch path {
	case "":
		return nil, nil
	case "-":
		return &output{path: "stdout", stdout: stdout}, nil
	}
	o := &output{path: path}
	info, err := os.Lstat(path)
	if err == nil && !info.Mode().IsRegular() { // a link, a pipe or a device, which must not be replaced
		o.file, err = os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
	} else {
		o.temporary = true
		o.file, err = os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*.tmp")
		if err == nil {
			err = o.file.Chmod(0o644) // CreateTemp lets only the owner read it
		}
	}
	if err != nil {
		o.discard()
		return nil, o.writeError(err)
	}
	return o, nil
}

// openBoth opens two outputs. If the reader of one stops early, the other is still completed.
func openBoth(pathA, pathB string, stdout io.Writer) (a, b *output, err error) {
	if a, err = openOutput(pathA, stdout); err != nil {
		return nil, nil, err
	}
	if b, err = openOutput(pathB, stdout); err != nil {
		a.discard()
		return nil, nil, err
	}
	if a != nil && b != nil {
		a.ignoreEPIPE, b.ignoreEPIPE = true, true
	}
	return a, b, nil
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

// sameFile reports whether two paths name the same file. The file need not exist yet, but its directory must.
func sameFile(a, b string) bool {
	aDir, aErr := os.Stat(filepath.Dir(a))
	bDir, bErr := os.Stat(filepath.Dir(b))
	return filepath.Base(a) == filepath.Base(b) && aErr == nil && bErr == nil && os.SameFile(aDir, bDir)
}

func (o *output) Write(p []byte) (int, error) {
	to := o.stdout
	if o.file != nil {
		to = o.file
	}
	n, err := to.Write(p)
	switch {
	case err == nil:
		return n, nil
	case o.ignoreEPIPE && errors.Is(err, syscall.EPIPE):
		return len(p), nil
	}
	return n, o.writeError(err)
}

// keep closes the file and gives it its final name. If that fails, it discards the file.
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

// discard closes the file, and removes it if it has a temporary name. After keep it does nothing, so it can be deferred.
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

// writeError returns err with the path that the user gave, in place of a temporary one.
func (o *output) writeError(err error) error {
	var pathErr *os.PathError
	if errors.As(err, &pathErr) {
		err = pathErr.Err
	}
	return &os.PathError{Op: "write", Path: o.path, Err: err}
}
