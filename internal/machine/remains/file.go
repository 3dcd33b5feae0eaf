package remains

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"felix/internal/machine/lock"
)

// RemoveFlag makes latencydemo remove what the run with the given ID has left.
const RemoveFlag = "remove"

// Server says where the objects of a list are. It holds no secret. The zero value stands for a server that ends with all it has.
type Server struct {
	Key     string `json:"key"`     // equal for runs that see the same objects under the same names
	Command string `json:"command"` // a latencydemo for the shell, with the flags that reach the server
}

// Tags are those in the stamps of a run's messages. Its replies have the ones that follow the first.
type Tags struct {
	First uint32 `json:"first"`
	Count uint32 `json:"count"`
	// File is the SHA-256 of the payload file if the stamps stand in it as text. It tells a message from one that quotes its stamp.
	File string `json:"file,omitempty"`
}

func (t Tags) Contain(tag uint32) bool { return tag-t.First < t.Count }

// header is the first line of a file, which like the others is JSON.
type header struct {
	Server   Server `json:"server"`
	Run      string `json:"run"`
	Follower string `json:"follower"` // see Follow
	Tags     Tags   `json:"tags,omitzero"`
}

// file is locked for as long as its run lives.
type file struct {
	header
	path string
	open *os.File // nil until there is something to write
	err  error    // the first
}

// keptFor is the time after which a list is forgotten, since its server may never be used again.
const keptFor = 90 * 24 * time.Hour

// dirs returns the places for files, the best first. The user of a container often has no home.
func dirs() []string {
	spare := filepath.Join(os.TempDir(), "felix-bench-remains-"+strconv.Itoa(os.Geteuid()))
	if cache, err := os.UserCacheDir(); err == nil {
		return []string{filepath.Join(cache, "felix-bench", "remains"), spare}
	}
	return []string{spare}
}

// New returns an empty list for a run. The caller must close it.
func New(server Server, run string, tags Tags) *List {
	if server == (Server{}) {
		return &List{}
	}
	return &List{file: &file{header: header{Server: server, Run: run, Tags: tags, Follower: os.Getenv(followerEnv)}}}
}

func (f *file) append(c change) {
	if f.open == nil && f.err == nil {
		f.err = f.create()
	}
	if f.err == nil {
		f.err = json.NewEncoder(f.open).Encode(c)
	}
}

// create locks the file before it has a header, without which nobody else tries to.
func (f *file) create() (err error) {
	for _, dir := range dirs() {
		if err = os.MkdirAll(dir, 0o700); err != nil {
			continue
		}
		f.path = filepath.Join(dir, f.Run+".jsonl")
		if f.open, err = os.OpenFile(f.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE|os.O_EXCL, 0o600); err != nil {
			continue
		}
		if locked, err := lock.TryFlock(f.open); !locked {
			return cmp.Or(err, fmt.Errorf("%s is locked", f.path))
		}
		return json.NewEncoder(f.open).Encode(f.header)
	}
	return err
}

// Close leaves the objects that are still listed to later commands. It fails if there are some, and the file may lack them.
func (l *List) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	f := l.file
	if l.file = nil; f == nil {
		return nil
	}
	defer f.open.Close()
	if len(l.objects) > 0 {
		return f.err
	}
	if f.open != nil {
		_ = os.Remove(f.path) // a list that is empty does no harm
	}
	return nil
}

// Left is the list of another run.
type Left struct {
	*List
	Run     string
	Tags    Tags
	Command string // removes the objects
	path    string
}

// Abandoned takes over the lists of the runs on a server that have ended, and never that of a live one. The caller must close them.
func Abandoned(server Server) []Left {
	if server == (Server{}) {
		return nil
	}
	return read(func(f *file) bool {
		if f.Server.Key != server.Key {
			return false
		}
		locked, _ := lock.TryFlock(f.open) // after an error, the run may be alive
		return locked
	})
}

// read returns those lists of this user that are wanted.
func read(wanted func(*file) bool) (lists []Left) {
	for _, dir := range dirs() {
		entries, _ := os.ReadDir(dir) // there may never have been a list
		for _, entry := range entries {
			f := &file{path: filepath.Join(dir, entry.Name())}
			switch info, err := entry.Info(); {
			case err != nil || !info.Mode().IsRegular() || !isOurs(info) || filepath.Ext(f.path) != ".jsonl":
			case time.Since(info.ModTime()) > keptFor:
				_ = os.Remove(f.path) // or the next time
			default:
				if l := f.load(wanted); l != nil {
					lists = append(lists, Left{List: l, Run: f.Run, Tags: f.Tags, Command: f.Server.Command + " --" + RemoveFlag + " " + f.Run, path: f.path})
				}
			}
		}
	}
	return lists
}

func isOurs(info os.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(stat.Uid) == os.Geteuid()
}

// load returns nil unless the file is wanted, and lists something. It ignores a last line that is incomplete.
func (f *file) load(wanted func(*file) bool) *List {
	if f.open, f.err = os.OpenFile(f.path, os.O_RDWR|os.O_APPEND, 0); f.err != nil {
		return nil
	}
	l, lines := &List{}, json.NewDecoder(f.open)
	if lines.Decode(&f.header) == nil && wanted(f) {
		for c := (change{}); lines.Decode(&c) == nil; c = (change{}) {
			l.apply(c)
		}
	}
	if len(l.objects) == 0 {
		_ = f.open.Close() // nothing was written
		return nil
	}
	l.file = f
	return l
}
