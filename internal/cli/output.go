package cli

import "io"

// Output is an io.Writer that remembers the first write error. It lets a command print without checking every write, and call
// Err once before exiting. Output that is lost to a full disk or a closed pipe then still makes the command fail.
type Output struct {
	w   io.Writer
	err error
}

// NewOutput returns an unbuffered Output that writes to w.
func NewOutput(w io.Writer) *Output { return &Output{w: w} }

// Write writes p to the underlying writer, even if an earlier write has failed.
func (o *Output) Write(p []byte) (int, error) {
	n, err := o.w.Write(p)
	if o.err == nil {
		o.err = err
	}
	return n, err
}

// Err returns the first write error, or nil if all writes succeeded.
func (o *Output) Err() error { return o.err }

// Unwrap returns the writer that o writes to.
func (o *Output) Unwrap() io.Writer { return o.w }
