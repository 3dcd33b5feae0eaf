package usage

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// The programs and libraries of a container go with it, and the same paths may name other files on this machine. But perf reads
// their symbols only after the trial, so they are copied before it.

// containedOf returns those of the processes that see other files than we do.
func containedOf(pids []int) []int {
	ours, _ := os.Stat("/") // cannot fail
	return slices.DeleteFunc(slices.Clone(pids), func(pid int) bool {
		theirs, err := os.Stat(fmt.Sprintf("/proc/%d/root", pid))
		return err != nil || os.SameFile(ours, theirs)
	})
}

// copyCode copies the files from which the processes run code to the same paths below root. Of two with one path, it takes that
// of the earlier process.
func copyCode(pids []int, root string) error {
	copied := map[string]bool{}
	for _, pid := range pids {
		mappings, _ := os.ReadFile(fmt.Sprintf("/proc/%d/maps", pid)) // empty if it has ended
		for line := range strings.Lines(string(mappings)) {
			columns, file, _ := strings.Cut(strings.TrimSpace(line), " /")
			if !strings.Contains(columns, " r-x") || !filepath.IsLocal(file) || copied[file] {
				continue
			}
			copied[file] = true
			err := copyFile(fmt.Sprintf("/proc/%d/root/%s", pid, file), filepath.Join(root, file))
			if err != nil && !errors.Is(err, os.ErrNotExist) { // as for one that was deleted
				return fmt.Errorf("keep the symbols of the container: %w", err)
			}
		}
	}
	return nil
}

func copyFile(from, to string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	target, err := os.Create(to)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	return errors.Join(err, target.Close())
}

// symbolFlags tells perf script where the copies are. With root, perf enters a container that still runs, and sees only its files.
func (p *perf) symbolFlags() []string {
	if p.codeRoot == "" || os.Geteuid() == 0 && len(containedOf(p.contained)) > 0 {
		return nil
	}
	return []string{"--symfs", p.codeRoot, "--kallsyms", "/proc/kallsyms"}
}

func ofOtherUser(pid int) bool {
	_, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid))
	return errors.Is(err, os.ErrPermission)
}
