package container

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
)

// An owner's helpers are links to this program: the stand-ins, the follower and the janitor.

const janitorName = "container-sweep"

// So every program that can have an Owner can also be its helper, before its own start-up.
func init() {
	name := filepath.Base(os.Args[0])
	if name != janitorName && !IsClient(name) {
		return
	}
	code, err := help(context.Background(), name)
	if err != nil {
		const engineFailed = 125 // as docker has it
		fmt.Fprintln(os.Stderr, err)
		code = engineFailed
	}
	syscall.Exit(code) // os.Exit would take a second under the race detector
}

func help(ctx context.Context, name string) (code int, err error) {
	o, err := ownerOfHelper()
	if err != nil {
		return 0, err
	}
	switch name {
	case followerName:
		return o.follow(ctx)
	case janitorName:
		_, _ = io.Copy(io.Discard, os.Stdin) // an error is an end too
		return 0, o.Close(ctx)
	}
	return 0, o.standIn(ctx, name, os.Args[1:])
}

// ownerOfHelper finds the owner by the link through which this process was started, and takes its stand-ins off the PATH.
func ownerOfHelper() (*Owner, error) {
	link, err := exec.LookPath(os.Args[0])
	if err != nil {
		return nil, err
	}
	bin := filepath.Dir(link)
	o := &Owner{dir: filepath.Dir(bin)}
	text, err := os.ReadFile(o.path(termsFile))
	path := strings.ReplaceAll(os.Getenv("PATH"), bin+string(filepath.ListSeparator), "")
	return o, cmp.Or(err, json.Unmarshal(text, &o.terms), os.Setenv("PATH", path))
}

func (o *Owner) addHelper(name string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	if err := os.Symlink(self, o.path(binDir, name)); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

// follow does for detached containers what an attached client does. It returns the first exit code that is not 0.
func (o *Owner) follow(ctx context.Context) (code int, err error) {
	all, err := o.Containers(ctx)
	if alive := running(all); len(alive) > 0 {
		all = alive
	}
	codes := make([]int, len(all))
	var followers sync.WaitGroup
	for i, c := range all {
		followers.Go(func() {
			logs := c.Engine.command(ctx, "logs", "--follow", c.ID)
			logs.Stdout, logs.Stderr = os.Stdout, os.Stderr
			_ = logs.Run()                                          // not every log driver can be read
			said, _ := c.Engine.command(ctx, "wait", c.ID).Output() // nothing if it is gone
			codes[i], _ = strconv.Atoi(strings.TrimSpace(string(said)))
		})
	}
	followers.Wait()
	return cmp.Or(codes...), err
}

// Guard sees to it that the containers go even if this process is killed. It does nothing before the command has used an engine,
// so call it often while the command starts.
func (o *Owner) Guard() error {
	if !o.Used() || o.janitor != nil {
		return nil
	}
	if err := o.addHelper(janitorName); err != nil {
		return err
	}
	janitor := exec.Command(o.path(binDir, janitorName))
	janitor.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	lifeline, err := janitor.StdinPipe()
	if err == nil {
		err = janitor.Start()
	}
	if err == nil {
		o.janitor, o.lifeline = janitor, lifeline
	}
	return err
}

func (o *Owner) dismissJanitor() {
	if o.janitor != nil {
		_ = o.lifeline.Close() // nothing was sent
		_ = o.janitor.Wait()   // it finds nothing left to do
	}
}
