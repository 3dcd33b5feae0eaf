package container

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"felix/internal/small/secret"
)

const (
	docker, podman = "docker", "podman"
	composeSuffix  = "-compose"
	followerName   = "container-logs" // at most 15 bytes, as every name of a process

	answerTimeout = 20 * time.Second // unless the context has a deadline
)

// clients are the programs through which a command uses an engine.
var clients = []string{docker, podman, docker + composeSuffix, podman + composeSuffix}

// IsClient reports whether a process of this name only talks to an engine. Its memory says nothing about a server.
func IsClient(name string) bool { return name == followerName || slices.Contains(clients, name) }

// Engine is the way to one engine.
type Engine struct {
	Program string   // the path of docker or podman
	Options []string // before the subcommand, such as --context
	Env     []string // in addition to ours, such as DOCKER_HOST
}

func (e Engine) String() string { return filepath.Base(e.Program) }

// Running returns the running containers of the docker and the podman on the PATH. If one of the two cannot be asked, it returns
// both an error and what the other has told.
func Running(ctx context.Context) (all []Container, err error) {
	for _, e := range installed(docker, podman) {
		found, listErr := e.list(ctx)
		all, err = append(all, found...), cmp.Or(err, listErr)
	}
	return distinct(all), err
}

func installed(names ...string) []Engine {
	var engines []Engine
	for _, name := range names {
		if path, err := exec.LookPath(name); err == nil {
			engines = append(engines, Engine{Program: path})
		}
	}
	return engines
}

// list returns what "ps" lists with these options.
func (e Engine) list(ctx context.Context, options ...string) ([]Container, error) {
	ids, err := e.ask(ctx, append([]string{"ps", "--quiet", "--no-trunc"}, options...)...)
	if err != nil {
		return nil, err
	}
	return e.inspect(ctx, strings.Fields(ids))
}

// distinct sorts by name, and leaves each container once. Several ways may lead to the same engine.
func distinct(all []Container) []Container {
	slices.SortStableFunc(all, func(a, b Container) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID)) })
	return slices.CompactFunc(all, func(a, b Container) bool { return a.ID == b.ID })
}

// inspect leaves out a container that is gone. The command then fails, but it prints the others.
func (e Engine) inspect(ctx context.Context, ids []string) ([]Container, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	output, askErr := e.ask(ctx, append([]string{"container", "inspect"}, ids...)...)
	found, err := parse([]byte(output), e, os.DirFS("/"))
	if err != nil {
		return nil, cmp.Or(askErr, err)
	}
	return found, nil
}

func (e Engine) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, e.Program, slices.Concat(e.Options, args)...)
	cmd.Env, cmd.WaitDelay = append(secret.WithoutOurs(os.Environ()), e.Env...), time.Second
	return cmd
}

// ask runs a subcommand and returns its stdout, also with an error.
func (e Engine) ask(ctx context.Context, args ...string) (string, error) {
	return e.askWith(ctx, nil, args...)
}

func (e Engine) askWith(ctx context.Context, stdin io.Reader, args ...string) (string, error) {
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, answerTimeout)
		defer cancel()
	}
	var stderr bytes.Buffer
	cmd := e.command(ctx, args...)
	cmd.Stdin, cmd.Stderr = stdin, &stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C must not end a clean-up
	output, err := cmd.Output()
	if err == nil {
		return string(output), nil
	}
	if said := strings.TrimSpace(stderr.String()); said != "" {
		err = errors.New(secret.Hide(said[strings.LastIndexByte(said, '\n')+1:]))
	}
	return string(output), fmt.Errorf("%s %s: %w", e, args[0], cmp.Or(ctx.Err(), err))
}
