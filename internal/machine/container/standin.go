package container

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
)

// standIn claims what a call of the named client is about to create, and then becomes that client.
func (o *Owner) standIn(ctx context.Context, name string, args []string) error {
	program, err := exec.LookPath(name)
	if err = cmp.Or(err, o.countCall()); err != nil {
		return err
	}
	if engineName, isCompose := strings.CutSuffix(name, composeSuffix); isCompose {
		for _, e := range installed(engineName) {
			e.Env = engineEnv()
			err = o.claimProject(ctx, e, args)
		}
	} else {
		options, rest := cutOptions(args, globalSwitches)
		e := Engine{Program: program, Options: slices.Concat(options...), Env: engineEnv()}
		rest, err = o.rewrite(ctx, e, rest)
		args = slices.Concat(e.Options, rest)
	}
	if err != nil {
		return err
	}
	return syscall.Exec(program, append([]string{name}, args...), os.Environ())
}

// engineEnv returns the variables that choose an engine, which the command may have set.
func engineEnv() (env []string) {
	for name := range strings.FieldsSeq(`DOCKER_HOST DOCKER_CONTEXT DOCKER_CONFIG DOCKER_CERT_PATH DOCKER_TLS_VERIFY DOCKER_API_VERSION
		CONTAINER_HOST CONTAINER_CONNECTION CONTAINER_SSHKEY CONTAINERS_CONF CONTAINERS_STORAGE_CONF`) {
		if value, ok := os.LookupEnv(name); ok {
			env = append(env, name+"="+value)
		}
	}
	return env
}

// rewrite returns the subcommand that runs in place of args.
func (o *Owner) rewrite(ctx context.Context, e Engine, args []string) ([]string, error) {
	words := args
	if len(words) > 0 && words[0] == "container" {
		words = words[1:]
	}
	if len(words) < 2 {
		return args, nil
	}
	o.removeEnded(ctx, e)
	call := fmt.Sprintf("%.8x", sha256.Sum256([]byte(strings.Join(words, "\x00"))))
	labels := []string{"--label", ownerLabel + "=" + o.Name, "--label", callLabel + "=" + call}
	labelled := claim{e, ownerLabel, o.Name}
	switch verb := words[0]; {
	case verb == "compose":
		return args, o.claimProject(ctx, e, words[1:])
	case verb == "network" && words[1] == "create":
		find := []string{"network", "ls", "--quiet", labelled.filter(), claim{e, callLabel, call}.filter()}
		if o.restarting() {
			if found, _ := e.ask(ctx, find...); found != "" { // after an error, the call itself says what is wrong
				return find, nil
			}
		}
		return slices.Concat(words[:2], labels, words[2:]), cmp.Or(o.add(labelled), os.WriteFile(o.path(networksFile), nil, 0o600))
	case verb == "run" || verb == "create":
		run := parseRun(words[1:])
		switch id := o.takeKilled(call); {
		case id == "":
			return slices.Concat(words[:1], labels, o.binding(ctx, e), run.args), o.add(labelled)
		case verb == "create":
			return []string{"container", "inspect", "--format", "{{.Id}}", id}, nil
		case run.detached:
			return []string{"start", id}, nil
		default:
			return []string{"start", "--attach", id}, nil
		}
	}
	return args, nil
}

// binding returns the options that bind a container from its start, when a server counts its processors. They would make an engine
// fail that cannot bind, or has other CPUs. Podman's containers inherit the CPUs of the command.
func (o *Owner) binding(ctx context.Context, e Engine) []string {
	if o.CPUs == "" {
		return nil
	}
	ours, err := os.ReadFile("/proc/sys/kernel/osrelease")
	theirs, askErr := e.ask(ctx, "version", "--format", "{{.Server.KernelVersion}}")
	if err != nil || askErr != nil || theirs != string(ours) || !e.bySocket() {
		return nil
	}
	return []string{"--cpuset-cpus", o.CPUs}
}

// bySocket reports whether nothing names another way to the engine than a Unix socket.
func (e Engine) bySocket() bool {
	return len(e.Options) == 0 && os.Getenv("DOCKER_CONTEXT") == "" && strings.HasPrefix(cmp.Or(os.Getenv("DOCKER_HOST"), "unix:"), "unix:")
}

func (o *Owner) restarting() bool { return o.has(killedDir) }

// takeKilled returns a container that the same call has created before Kill, or "". It returns each only once.
func (o *Owner) takeKilled(call string) (id string) {
	files, _ := os.ReadDir(o.path(killedDir)) // missing before Kill
	for _, f := range files {
		if id, same := strings.CutPrefix(f.Name(), call+"."); same && os.Remove(o.path(killedDir, f.Name())) == nil {
			return id
		}
	}
	return ""
}

// removeEnded makes up for the --rm that parseRun has taken away, before the command can notice.
func (o *Owner) removeEnded(ctx context.Context, e Engine) {
	if !o.Used() || o.restarting() {
		return
	}
	ended, _ := e.list(ctx, "--all", claim{e, ownerLabel, o.Name}.filter(), "--filter=label="+rmLabel, "--filter=status=exited")
	ended = slices.DeleteFunc(ended, func(c Container) bool { return c.labels[ownerLabel] != o.Name })
	_ = each(ctx, ended, "rm", "--volumes") // Close tries again
}

// claimProject claims the project of a call of Compose. It refuses to bring up one that has containers of somebody else, which
// Compose would replace, and stop when it ends.
func (o *Owner) claimProject(ctx context.Context, e Engine, args []string) error {
	project, verb := parseCompose(args)
	project = cmp.Or(project, os.Getenv(projectEnv))
	wanted := claim{e, projectLabel, project}
	switch {
	case project == o.Name:
		return o.add(wanted)
	case verb != "up" || slices.ContainsFunc(o.claims(), func(c claim) bool { return c.filter() == wanted.filter() }):
		return nil
	case project == "":
		return fmt.Errorf("the command has unset %s, which gives the run a project of its own", projectEnv)
	}
	others, err := e.list(ctx, "--all", wanted.filter())
	if len(others) > 0 {
		return fmt.Errorf("the project %s has containers already: leave its name out, and the run gets a project of its own", project)
	}
	if err != nil {
		return err
	}
	return o.add(wanted)
}
