package host

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// ErrLocked is returned by Lock if another benchmark holds the machine-wide lock and the caller chose not to wait.
var ErrLocked = errors.New("another measurement is running")

// The lock holder sets the environment variable LockHeldEnv to LockHeld for its child processes, so that they do not try
// to take the lock themselves. Callers must check the variable; Lock ignores it.
const (
	LockHeldEnv = "LATENCYDEMO_LOCK_HELD"
	LockHeld    = "1"
)

const (
	lockName          = "felix-bench.lock" // in os.TempDir()
	lockRetryInterval = 100 * time.Millisecond
	// A process writes its identity into the lock file only after it has taken the lock. If the file names no holder
	// after this many retries, the holder is reported as unknown.
	maxTriesWithoutHolder = 3
)

// Lock reserves the machine for one benchmark, because two at once would disturb each other. It returns a function that
// releases the lock and is safe to call more than once.
//
// If another process holds the lock and wait is true, Lock blocks until the lock is free or ctx is done, and calls notify
// with a message for each new holder. If wait is false, Lock fails with ErrLocked.
//
// The lock is an flock on a file in os.TempDir(), so the kernel releases it when the process exits, even after a crash.
// The file is never removed, and stale content is harmless. On a system without file locks, Lock passes a warning to
// notify and succeeds.
func Lock(ctx context.Context, wait bool, notify func(string)) (release func(), err error) {
	if !canLock {
		notify("warning: this system has no file locks, so another measurement can run at the same time")
		return func() {}, nil
	}
	path := filepath.Join(os.TempDir(), lockName)
	f, err := acquire(ctx, path, wait, notify)
	if err != nil {
		return nil, err
	}
	writeHolder(f)
	return sync.OnceFunc(func() {
		_ = f.Truncate(0) // clear the holder; fails if another user owns the file
		_ = f.Close()     // releases the lock too
	}), nil
}

// acquire retries until it has the lock, and returns the locked file. If wait is false, it retries only until it can name
// the holder in the error.
func acquire(ctx context.Context, path string, wait bool, notify func(string)) (*os.File, error) {
	ticker := time.NewTicker(lockRetryInterval)
	defer ticker.Stop()
	lastReported := ""
	for tries := 0; ; tries++ {
		f, heldBy, err := tryAcquire(path)
		if err != nil {
			return nil, fmt.Errorf("machine lock: %w", err)
		}
		if f != nil {
			return f, nil
		}
		holderPending := heldBy.PID == 0 && tries < maxTriesWithoutHolder
		if text := heldBy.String(); !holderPending && text != lastReported {
			if !wait {
				return nil, fmt.Errorf("%w (%s)", ErrLocked, text)
			}
			notify("waiting for another measurement to end (" + text + ")")
			lastReported = text
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("waiting for the machine lock: %w", ctx.Err())
		case <-ticker.C:
		}
	}
}

// tryAcquire makes one attempt to take the lock, and returns the locked file on success. If another process has the lock,
// the file is nil and the holder identifies that process. If the file was removed in the meantime, both results are zero,
// because a lock on a removed file protects nothing.
func tryAcquire(path string) (*os.File, holder, error) {
	f, err := openLock(path)
	if err != nil {
		return nil, holder{}, err
	}
	locked, err := tryFlock(f)
	if err == nil && locked && sameFile(f, path) {
		return f, holder{}, nil
	}
	var heldBy holder
	if err == nil && !locked {
		heldBy = readHolder(f)
	}
	_ = f.Close()
	return nil, heldBy, err
}

// sameFile reports whether f is still the file at path.
func sameFile(f *os.File, path string) bool {
	opened, err := f.Stat()
	if err != nil {
		return false
	}
	current, err := os.Lstat(path)
	return err == nil && os.SameFile(opened, current)
}

// openLock opens the lock file, and creates it with access for all users if necessary. It does not follow symbolic links,
// because any user can plant one in the temporary directory.
func openLock(path string) (*os.File, error) {
	for {
		f, err := os.OpenFile(path, os.O_RDWR|openFlags, 0)
		if errors.Is(err, os.ErrPermission) {
			f, err = os.OpenFile(path, os.O_RDONLY|openFlags, 0) // another user's file: it can be locked, but not written
		}
		if err == nil {
			return requireRegular(f)
		}
		if !errors.Is(err, os.ErrNotExist) {
			return nil, err
		}
		f, err = os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL|openFlags, 0o666)
		if errors.Is(err, os.ErrExist) {
			continue // another process has just created it
		}
		if err == nil {
			_ = f.Chmod(0o666) // override the umask; if this fails, other users open the file read-only
		}
		return f, err
	}
}

// requireRegular returns f if f is a regular file, and otherwise closes f and fails. This keeps Lock from locking or
// writing to a device.
func requireRegular(f *os.File) (*os.File, error) {
	st, err := f.Stat()
	if err == nil && !st.Mode().IsRegular() {
		err = fmt.Errorf("%s is not a regular file", f.Name())
	}
	if err != nil {
		_ = f.Close()
		return nil, err
	}
	return f, nil
}

// holder identifies the process that holds the lock. It is stored in the lock file as JSON. The zero value means unknown.
type holder struct {
	PID       int       `json:"pid"`
	Command   string    `json:"command"`
	StartedAt time.Time `json:"started_at"`
}

func (h holder) String() string {
	if h.PID == 0 {
		return "an unknown process"
	}
	return fmt.Sprintf("pid %d, since %s: %s", h.PID, h.StartedAt.Local().Format("15:04:05"), h.Command)
}

// writeHolder records this process as the holder in the lock file. The record only informs waiting processes, so errors
// (for example, if another user owns the file) are ignored.
func writeHolder(f *os.File) {
	h := holder{PID: os.Getpid(), Command: commandLine(os.Args), StartedAt: time.Now().UTC().Truncate(time.Second)}
	b, err := json.Marshal(h)
	if err != nil {
		return
	}
	if f.Truncate(0) == nil {
		_, _ = f.WriteAt(append(b, '\n'), 0)
	}
}

// commandLine returns the command line on one line, without the program's directory.
func commandLine(args []string) string {
	if len(args) == 0 {
		return ""
	}
	return oneLine(strings.Join(append([]string{filepath.Base(args[0])}, args[1:]...), " "))
}

// oneLine makes text safe for a terminal. It replaces control characters by spaces, and cuts the text after 200
// characters.
func oneLine(text string) string {
	const maxLength = 200
	text = strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f { // 0x7f is DEL
			return ' '
		}
		return r
	}, text)
	if r := []rune(text); len(r) > maxLength {
		text = string(r[:maxLength]) + " …"
	}
	return text
}

// readHolder returns the holder recorded in the lock file, or the zero holder.
func readHolder(f *os.File) holder {
	const maxBytes = 4 << 10
	b, err := io.ReadAll(io.LimitReader(f, maxBytes))
	if err != nil {
		return holder{}
	}
	return parseHolder(b)
}

// parseHolder parses the lock file. It returns the zero holder if the file has no readable content yet.
func parseHolder(b []byte) holder {
	var h holder
	if json.Unmarshal(b, &h) != nil || h.PID <= 0 {
		return holder{}
	}
	h.Command = oneLine(h.Command) // any user can write to the file
	return h
}
