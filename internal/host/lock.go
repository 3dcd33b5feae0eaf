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

// ErrLocked means that another command measures on this machine, and that Lock was told not to wait for its end.
var ErrLocked = errors.New("another measurement is running")

// LockHeldEnv is an environment variable. A process that holds the lock sets it to LockHeld for its children, so that
// they do not take the lock themselves. Lock does not look at it.
const (
	LockHeldEnv = "LATENCYDEMO_LOCK_HELD"
	LockHeld    = "1"
)

const (
	lockName     = "felix-bench.lock"     // in os.TempDir()
	lockInterval = 100 * time.Millisecond // between two tries to get the lock
	// A process that has just taken the lock still has to write its name into the file. After so many tries without a
	// name, the process is called unknown.
	triesWithoutName = 3
)

// Lock reserves the machine for one measuring command, because two at once would disturb each other. If another
// command holds the lock, Lock blocks until the lock is free or ctx is done. It calls say with a text about each
// holder. If wait is false, it fails with ErrLocked instead. release may be called more than once.
//
// The kernel keeps the lock, on a file in os.TempDir(). So the lock ends with its process, even after a crash. The
// file stays, and its old content does no harm. On a system without file locks, Lock tells say about it and succeeds.
func Lock(ctx context.Context, wait bool, say func(string)) (release func(), err error) {
	if !canLock {
		say("warning: this system has no file locks, so another measurement can run at the same time")
		return func() {}, nil
	}
	path := filepath.Join(os.TempDir(), lockName)
	f, err := acquire(ctx, path, wait, say)
	if err != nil {
		return nil, err
	}
	writeHolder(f)
	return sync.OnceFunc(func() {
		_ = f.Truncate(0) // the lock has no holder now; this fails if another user owns the file
		_ = f.Close()     // releases the lock too
	}), nil
}

// acquire returns the locked file. It tries again until it has the lock. If wait is false, it tries only until it knows
// the holder.
func acquire(ctx context.Context, path string, wait bool, say func(string)) (*os.File, error) {
	ticker := time.NewTicker(lockInterval)
	defer ticker.Stop()
	said := ""
	for tries := 0; ; tries++ {
		f, heldBy, err := tryAcquire(path)
		if err != nil {
			return nil, fmt.Errorf("machine lock: %w", err)
		}
		if f != nil {
			return f, nil
		}
		nameMayFollow := heldBy.PID == 0 && tries < triesWithoutName
		if text := heldBy.String(); !nameMayFollow && text != said {
			if !wait {
				return nil, fmt.Errorf("%w (%s)", ErrLocked, text)
			}
			say("waiting for another measurement to end (" + text + ")")
			said = text
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("waiting for the machine lock: %w", ctx.Err())
		case <-ticker.C:
		}
	}
}

// tryAcquire returns the locked file. If another process has the lock, it returns nil and that process. If somebody
// removes the file meanwhile, it returns nil and no process, because a lock on the old file protects nothing.
func tryAcquire(path string) (*os.File, holder, error) {
	f, err := openLock(path)
	if err != nil {
		return nil, holder{}, err
	}
	got, err := tryFlock(f)
	if err == nil && got && sameFile(f, path) {
		return f, holder{}, nil
	}
	var heldBy holder
	if err == nil && !got {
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

// openLock opens the lock file. If there is none, it creates one that every user of the machine can use. It does not
// follow a symbolic link, because anybody could have put one there.
func openLock(path string) (*os.File, error) {
	for {
		f, err := os.OpenFile(path, os.O_RDWR|openFlags, 0)
		if errors.Is(err, os.ErrPermission) {
			f, err = os.OpenFile(path, os.O_RDONLY|openFlags, 0) // another user's file: it can be locked, but not written
		}
		if err == nil {
			return onlyRegular(f)
		}
		if !errors.Is(err, os.ErrNotExist) {
			return nil, err
		}
		f, err = os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL|openFlags, 0o666)
		if errors.Is(err, os.ErrExist) {
			continue // another process has just created it
		}
		if err == nil {
			_ = f.Chmod(0o666) // despite the umask; if this fails, other users open the file for reading
		}
		return f, err
	}
}

// onlyRegular returns f, or closes it and fails if it is not a regular file. So no device is locked or written.
func onlyRegular(f *os.File) (*os.File, error) {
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

// holder is the process that holds the lock, as the lock file names it. The zero holder is unknown.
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

// writeHolder writes into the lock file that this process holds the lock. Only waiting processes read that. So it may
// fail, for example if another user owns the file.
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
		if r < ' ' || r == 0x7f {
			return ' '
		}
		return r
	}, text)
	if r := []rune(text); len(r) > maxLength {
		text = string(r[:maxLength]) + " …"
	}
	return text
}

func readHolder(f *os.File) holder {
	b, err := io.ReadAll(io.LimitReader(f, 4<<10))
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
