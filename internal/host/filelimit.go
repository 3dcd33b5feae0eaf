package host

import (
	"errors"
	"fmt"
	"math/bits"
	"syscall"
)

// FilesError wraps a "too many open files" error with advice for the user.
type FilesError struct {
	Err  error
	Hint string // the limit that was reached, and how to raise it
}

func (e *FilesError) Error() string { return e.Err.Error() }
func (e *FilesError) Unwrap() error { return e.Err }

// ExplainFiles wraps err in a *FilesError if err was caused by a limit on open files, and otherwise returns err unchanged.
// filesNeeded estimates how many files the process must have open; 0 means unknown.
func ExplainFiles(err error, filesNeeded int) error {
	switch {
	case errors.As(err, new(*FilesError)):
		return err // already wrapped; keep the existing hint
	case errors.Is(err, syscall.ENFILE):
		return &FilesError{err,
			"all processes together have reached the machine's limit of open files: raise it with sysctl fs.file-max"}
	case errors.Is(err, syscall.EMFILE):
		return &FilesError{err, filesHint(openFilesLimit(), filesNeeded)}
	}
	return err
}

// filesHint tells the user how to raise the per-process limit on open files. limit is the current limit, 0 if unknown.
func filesHint(limit, filesNeeded int) string {
	const minSuggested = 1024
	suggested := max(minSuggested, 2*limit)
	text := "the limit of open files is reached"
	if limit > 0 {
		text = fmt.Sprintf("the limit of open files is %d for a process", limit)
	}
	if filesNeeded > limit {
		text += fmt.Sprintf(", and this one needs about %d", filesNeeded)
		suggested = 1 << bits.Len(uint(filesNeeded)) // the next power of two
	}
	return fmt.Sprintf("%s: raise it with ulimit -n %d, in a new shell if this one refuses (in a systemd unit: LimitNOFILE=)",
		text, suggested)
}
