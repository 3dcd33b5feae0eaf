package deployment

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"felix/internal/cli"
)

// A path leads from the stream of the publishers, its near end, through something of the user's to another stream, its far end.

// IsPath reports whether the subscribers read another stream than the publishers write.
func (t Target) IsPath() bool { return t.SubStream != "" }

var endsInPort = regexp.MustCompile(`:\d+$`)

// hasFarFile reports whether SubBroker is the name of a target file. An address has a scheme or a port.
func (t Target) hasFarFile() bool {
	return t.IsPath() && t.SubBroker != "" && !strings.Contains(t.SubBroker, "://") && !endsInPort.MatchString(t.SubBroker)
}

// locateFarFile resolves that file against dir.
func (t *Target) locateFarFile(dir string) {
	if !t.hasFarFile() || filepath.IsAbs(t.SubBroker) {
		return
	}
	if abs, err := filepath.Abs(filepath.Join(dir, t.SubBroker)); err == nil { // otherwise reading it fails too
		t.SubBroker = abs
	}
}

// FarServer returns the server at the far end of a path, with what its file says. It has no login or certificate of t. The result
// is zero unless that end has a server of its own.
func (t Target) FarServer(environ []string) (far Target, err error) {
	switch {
	case !t.IsPath() || t.SubBroker == "":
		return Target{}, nil
	case t.hasFarFile():
		if far, err = readFile(t.SubBroker, environ); err != nil {
			return Target{}, AtFarEnd(err)
		}
		if !far.Running() || far.IsPath() {
			return Target{}, cli.Usagef("give the file the key broker, and no sub_stream",
				"--sub-broker %s: want a file that describes one running server", t.SubBroker)
		}
		far = Target{File: t.SubBroker}
	default:
		far = Target{Broker: t.SubBroker}
	}
	far.Stream = t.SubStream
	far, err = far.Load(environ)
	return far, AtFarEnd(err)
}

// AtFarEnd says that an error is about the far server. Its text and its hint name the flags that the near one would need.
func AtFarEnd(err error) error {
	if err == nil {
		return nil
	}
	hint := cmp.Or(cli.HintFor(err), "check its address")
	return &cli.UsageError{
		Err:  fmt.Errorf("--sub-broker: %w", err),
		Hint: hint + "; that server has only what the URL or the target file of --sub-broker says",
	}
}

// checkPath refuses a path whose two ends are one.
func (t Target) checkPath() error {
	oneServer := t.SubBroker == "" || withoutCredentials(t.SubBroker) == withoutCredentials(t.Broker)
	if t.IsPath() && t.SubStream == t.Stream && oneServer {
		return cli.Usagef("name the stream to which your service writes, or its server with --sub-broker",
			"--sub-stream %s: the publishers write to that very stream, so nothing lies between", t.SubStream)
	}
	return nil
}
