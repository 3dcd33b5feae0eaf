package container

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// An Owner knows the containers that one command has started, and is the only one to change them.
//
// That a container has appeared while the command ran proves nothing. So the command finds a stand-in for docker on its PATH,
// which labels what it creates, and Compose gets a project with a random name. A command that goes round the stand-in owns only
// a new container that publishes one of the ports that were reserved for it.
//
// The owner and its helpers, which are this program under other names, share a directory. As long as the command has used no
// engine, none is asked.
type Owner struct {
	terms
	dir string

	settled  bool        // no container is on its way
	known    []Container // at the last look
	janitor  *exec.Cmd   // nil until an engine is used
	lifeline io.Closer   // the janitor's stdin
}

// terms is what the helpers need to know.
type terms struct {
	Name  string // the value of ownerLabel, and the project of Compose
	Since time.Time
	Ports []int
	CPUs  string
}

// What the owner's directory holds.
const (
	termsFile    = "terms"
	claimsFile   = "claims"   // a line of JSON for each claim
	callsFile    = "calls"    // a byte for each call of a stand-in
	networksFile = "networks" // exists if the stand-in has labelled a network
	binDir       = "bin"      // the helpers
	dataDir      = "data"
	killedDir    = "killed" // an empty file CALL.ID for each container that waits to be started again
)

const (
	ownerLabel   = "latencydemo.owner"
	callLabel    = "latencydemo.call" // a hash of the arguments that have created it
	rmLabel      = "latencydemo.rm"   // they included --rm
	projectLabel = "com.docker.compose.project"
	projectEnv   = "COMPOSE_PROJECT_NAME"
)

// A claim says which containers of an engine are the command's.
type claim struct {
	Engine       Engine
	Label, Value string // if "", the ports decide
}

func (c claim) filter() string { return "--filter=label=" + c.Label + "=" + c.Value }

// NewOwner makes an owner in dir, which must be new and private. ports are reserved for the command. cpus, such as "0,2-3" or
// "" for all, are for its containers. Close removes dir.
func NewOwner(dir string, ports []int, cpus string) (*Owner, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	name := "latencydemo-" + strings.ToLower(rand.Text()[:10])
	o := &Owner{dir: dir, terms: terms{Name: name, Since: time.Now(), Ports: ports, CPUs: cpus}}
	text, _ := json.Marshal(o.terms) // cannot fail: plain data
	err = cmp.Or(os.WriteFile(o.path(termsFile), text, 0o600), os.Mkdir(o.path(binDir), 0o700), os.Mkdir(o.DataDir(), 0o700))
	for _, client := range installed(clients...) {
		err = cmp.Or(err, o.addHelper(client.String()))
	}
	if err != nil {
		return nil, err
	}
	return o, nil
}

func (o *Owner) path(names ...string) string { return filepath.Join(o.dir, filepath.Join(names...)) }

func (o *Owner) has(name string) bool {
	_, err := os.Stat(o.path(name))
	return err == nil
}

// DataDir returns a directory for the command's files. Containers can write there as any user.
func (o *Owner) DataDir() string { return o.path(dataDir) }

// PathEnv returns the command's PATH, as an entry of its environment.
func (o *Owner) PathEnv() string {
	return "PATH=" + o.path(binDir) + string(filepath.ListSeparator) + cmp.Or(os.Getenv("PATH"), "/usr/local/bin:/usr/bin:/bin")
}

// ProjectEnv returns the entry of the environment that names the project of Compose.
func (o *Owner) ProjectEnv() string { return projectEnv + "=" + o.Name }

// Follower returns the path of a program that prints the output of the containers, and ends when they have ended. It exists once
// the command has used an engine.
func (o *Owner) Follower() string { return o.path(binDir, followerName) }

// ClaimByPorts is for a command that has reached an engine without the stand-in.
func (o *Owner) ClaimByPorts(ctx context.Context) (err error) {
	for _, e := range installed(docker, podman) {
		if _, silent := e.ask(ctx, "version"); silent == nil {
			err = cmp.Or(err, o.add(claim{Engine: e}), o.add(claim{e, projectLabel, o.Name}))
		}
	}
	return err
}

// add records a claim, before there is anything to claim. Several processes may call it at once.
func (o *Owner) add(c claim) error {
	f, err := os.OpenFile(o.path(claimsFile), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	if err := cmp.Or(json.NewEncoder(f).Encode(c), f.Close(), o.addHelper(followerName), os.Chmod(o.dir, 0o700)); err != nil {
		return err
	}
	// The parent keeps the users of this machine out, but a mount begins below it.
	if err := os.Chmod(o.DataDir(), 0o777); !errors.Is(err, fs.ErrPermission) { // a container may have made it its own
		return err
	}
	return nil
}

func (o *Owner) claims() (claims []claim) {
	text, _ := os.ReadFile(o.path(claimsFile)) // missing until the first claim
	for _, line := range slices.CompactFunc(slices.SortedFunc(bytes.Lines(text), bytes.Compare), bytes.Equal) {
		var c claim
		if json.Unmarshal(line, &c) == nil { // or else it is still being written
			claims = append(claims, c)
		}
	}
	return claims
}

// Used reports whether the command has used an engine. It is false for a nil Owner.
func (o *Owner) Used() bool { return o != nil && len(o.claims()) > 0 }

// Containers returns the command's containers by name, also those that have ended.
func (o *Owner) Containers(ctx context.Context) (all []Container, err error) {
	for _, c := range o.claims() {
		options := []string{"--all"}
		if c.Label != "" {
			options = append(options, c.filter())
		}
		found, listErr := c.Engine.list(ctx, options...)
		found = slices.DeleteFunc(found, func(found Container) bool { return !o.proves(c, found) })
		all, err = append(all, found...), cmp.Or(err, listErr)
	}
	return distinct(all), err
}

func (o *Owner) proves(c claim, found Container) bool {
	if c.Label != "" {
		return found.labels[c.Label] == c.Value
	}
	return found.created.After(o.Since) && slices.ContainsFunc(found.Ports, func(p Port) bool {
		return slices.Contains(o.Ports, p.HostPort)
	})
}

func running(all []Container) []Container {
	return slices.DeleteFunc(slices.Clone(all), func(c Container) bool { return !c.Running })
}

func ids(all []Container) (ids []string) {
	for _, c := range all {
		ids = append(ids, c.ID)
	}
	return ids
}
