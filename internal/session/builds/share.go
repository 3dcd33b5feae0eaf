package builds

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"felix/internal/record/store"
)

const writable fs.FileMode = 0o222

// Share replaces each program of the session in dir by a hard link, if that session or one beside it has the same program. So
// the bytes are stored once, and yet every session can be moved or removed by itself. Where no link can be made, the copy stays.
//
// Only the files of sessions are linked, because any other program may be overwritten in place.
func Share(dir string) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return
	}
	var known []string
	beside, _ := os.ReadDir(filepath.Dir(dir))
	for _, entry := range slices.Backward(beside) { // the newest are the likeliest
		other := filepath.Join(filepath.Dir(dir), entry.Name())
		if _, err := os.Stat(filepath.Join(other, store.SessionFile)); err == nil && other != dir {
			known = append(known, programsIn(other)...)
		}
	}
	for _, file := range programsIn(dir) {
		if !slices.ContainsFunc(known, func(twin string) bool { return interchangeable(twin, file) && relink(twin, file) == nil }) {
			known = append(known, file)
		}
	}
}

// programsIn returns the programs of a session and of its arms.
func programsIn(dir string) (files []string) {
	for _, pattern := range []string{BenchFile, BrokerFile, "*/" + BenchFile, "*/" + BrokerFile} {
		names, _ := fs.Glob(os.DirFS(dir), pattern) // the patterns are valid
		for _, name := range names {
			if filepath.Dir(name) != ServerDir {
				files = append(files, filepath.Join(dir, name))
			}
		}
	}
	return files
}

// interchangeable reports whether two regular files have the same owner, mode and content. Another owner could change the program.
func interchangeable(a, b string) bool {
	x, errX := os.Lstat(a)
	y, errY := os.Lstat(b)
	if errX != nil || errY != nil || !x.Mode().IsRegular() || x.Mode()&^writable != y.Mode()&^writable || x.Size() != y.Size() {
		return false
	}
	return x.Sys().(*syscall.Stat_t).Uid == y.Sys().(*syscall.Stat_t).Uid && sameBytes(a, b)
}

// sameBytes compares two files of equal size. Two builds differ in their first block, so it reads far less than a hash would.
func sameBytes(a, b string) bool {
	x, errX := os.Open(a)
	y, errY := os.Open(b)
	defer x.Close()
	defer y.Close()
	const blockBytes = 64 << 10
	ofX, ofY := make([]byte, blockBytes), make([]byte, blockBytes)
	for errX == nil && errY == nil && bytes.Equal(ofX, ofY) {
		_, errX = io.ReadFull(x, ofX)
		_, errY = io.ReadFull(y, ofY)
	}
	atEnd := func(err error) bool { return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) }
	return atEnd(errX) && atEnd(errY) && bytes.Equal(ofX, ofY)
}

// relink makes file a hard link to twin, and both read-only, so that a cp over one cannot change the other. At no moment is
// file missing.
func relink(twin, file string) error {
	link := file + ".link"
	if err := os.Link(twin, link); err != nil {
		return err
	}
	defer func() { _ = os.Remove(link) }() // gone already, unless the renaming fails
	info, err := os.Stat(link)
	if err != nil {
		return err
	}
	if err := os.Chmod(link, info.Mode()&^writable); err != nil {
		return err
	}
	return os.Rename(link, file)
}
