package container

import (
	"slices"
	"strings"
)

// switches are the options of a command that take no value.
type switches struct{ letters, names string }

var (
	globalSwitches  = switches{"Drv", "debug tls tlsverify remote syslog noout transient-store help version"}
	composeSwitches = switches{"v", "all-resources compatibility dry-run no-ansi verbose help version"}
	runSwitches     = switches{"ditPq", `detach interactive tty publish-all quiet rm rmi init privileged read-only read-only-tmpfs
		no-healthcheck oom-kill-disable sig-proxy disable-content-trust use-api-socket replace env-host http-proxy no-hosts
		no-hostname passwd rootfs tls-verify unsetenv-all help`}
)

// cutOptions returns the options before the first other word, each as one word or with its value as a second.
func cutOptions(args []string, s switches) (options [][]string, rest []string) {
	for len(args) > 0 && strings.HasPrefix(args[0], "-") && args[0] != "--" {
		n := 1
		if len(args) > 1 && s.wantsValue(args[0]) {
			n = 2
		}
		options, args = append(options, args[:n]), args[n:]
	}
	return options, args
}

func (s switches) wantsValue(option string) bool {
	if name, long := strings.CutPrefix(option, "--"); long {
		return !strings.Contains(name, "=") && !slices.Contains(strings.Fields(s.names), name)
	}
	return len(strings.TrimLeft(option[1:], s.letters)) == 1
}

// runCall is a call of "run" or "create".
type runCall struct {
	args     []string // as the engine gets them
	detached bool
}

// parseRun changes two options. --rm becomes a label, because a container that has ended must still tell why, and keep its files
// for a restart. An attached container loses --tty, for which the command has no terminal.
func parseRun(args []string) (call runCall) {
	options, rest := cutOptions(args, runSwitches)
	var tty bool
	for _, option := range options {
		switch word := option[0]; strings.TrimSuffix(word, "=true") {
		case "--rm":
			option = []string{"--label", rmLabel + "=true"}
		case "--tty", "-t":
			tty, option = true, nil
		case "--detach", "-d":
			call.detached = true
		default: // letters may share a dash, as in -itp80:80
			tail := strings.TrimLeft(word[1:], runSwitches.letters)
			if letters := strings.TrimSuffix(word, tail); !strings.HasPrefix(tail, "=") {
				call.detached, tty = call.detached || strings.Contains(letters, "d"), tty || strings.Contains(letters, "t")
				option = append([]string{strings.ReplaceAll(letters, "t", "") + tail}, option[1:]...)
			}
		}
		call.args = append(call.args, option...)
	}
	if tty && call.detached {
		call.args = append([]string{"--tty"}, call.args...)
	}
	call.args = append(call.args, rest...)
	return call
}

// parseCompose returns the project that the arguments of Compose name, or "", and their subcommand.
func parseCompose(args []string) (project, verb string) {
	options, rest := cutOptions(args, composeSwitches)
	for _, option := range options {
		for _, prefix := range []string{"--project-name", "-p"} {
			if value, ok := strings.CutPrefix(strings.Join(option, "="), prefix); ok {
				project = strings.TrimPrefix(value, "=")
			}
		}
	}
	if len(rest) > 0 {
		verb = rest[0]
	}
	return project, verb
}
