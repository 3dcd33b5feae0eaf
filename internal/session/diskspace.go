package session

import (
	"bytes"
	"fmt"
	"strings"

	"felix/internal/cli"
)

// minFreeBytes is the disk space required before each trial (benchmark run). A trial writes far
// less, so a disk that fills up stops the session cleanly between two trials instead of during a
// trial.
const minFreeBytes = 4 << 20

// noSpaceText is the message of ENOSPC. The failure of a child process is known only as text.
const noSpaceText = "no space left on device"

// checkSpace returns an error if less than minFreeBytes are free. If the free space is unknown, the
// check passes.
func (s *Session) checkSpace() error {
	free, known := freeSpace(s.Dir)
	if !known || free >= minFreeBytes {
		return nil
	}
	const megabyte = 1_000_000
	err := fmt.Errorf("%.1f MB are free, but a trial may need %d MB", float64(free)/megabyte, minFreeBytes/megabyte)
	return s.hintDiskFull(err)
}

// fullDiskError is called for a trial that left no record. It returns an error if a full disk is
// the likely cause. Such a trial says nothing about the broker, so it must not count as failed.
func (s *Session) fullDiskError(e *Ending) error {
	if err := s.checkSpace(); err != nil {
		return err
	}
	if bytes.Contains(e.Output, []byte(noSpaceText)) {
		return s.hintDiskFull(fmt.Errorf("the running trial could not write: %s", excerpt(e.Output)))
	}
	return nil
}

// DiskFull reports whether err was caused by a full disk. It also checks the error text, which may
// quote a compiler's output.
func DiskFull(err error) bool {
	return isNoSpace(err) || strings.Contains(err.Error(), noSpaceText)
}

// WithDiskHint adds recovery advice to a disk-full error. It returns other errors, and nil, unchanged.
func (s *Session) WithDiskHint(err error) error {
	if err != nil && DiskFull(err) {
		return s.hintDiskFull(err)
	}
	return err
}

// hintDiskFull wraps err with advice on how to resume the session.
func (s *Session) hintDiskFull(err error) error {
	return &cli.HintedError{
		Err:  fmt.Errorf("%s: the disk is full: %w", s.Dir, err),
		Hint: "all records are safe; free some space, then " + s.ResumeHint(),
	}
}
