package main

import (
	"fmt"
	"io"

	"felix/internal/cli"
	"felix/internal/secret"
)

// console holds a command's standard streams and its Ctrl-C state.
type console struct {
	stdin          io.Reader
	stdout, stderr io.Writer
	live           *cli.Live // status line on stderr, redrawn in place
	stop           cli.Stops // set by watchStops
}

// say prints a message to stderr, with secrets masked. It is safe for concurrent use.
func (c *console) say(text string) { c.live.Println("matrix: " + secret.Hide(text)) }

func (c *console) sayf(format string, args ...any) { c.say(fmt.Sprintf(format, args...)) }

// watchStops installs the Ctrl-C handler, and returns a function that removes it. The first Ctrl-C
// cancels the context c.stop.Soft, which lets the running trial finish. The second cancels c.stop.Hard,
// which kills the trial.
func (c *console) watchStops() (release func()) {
	c.stop, release = cli.WatchStops(func() {
		c.say("interrupted: stopping after the running trial; press Ctrl-C again to stop at once")
	})
	return release
}
