package remains

import (
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"

	"felix/internal/small/secret"
)

// followerEnv names the process that the user has started, to all below it.
const followerEnv = "LATENCYDEMO_FOLLOWER"

func ownPrefix() string { return strconv.Itoa(os.Getpid()) + "-" }

// Follow makes this process answer for the lists of all that it starts, unless one above it does.
func Follow() {
	if os.Getenv(followerEnv) == "" {
		_ = os.Setenv(followerEnv, ownPrefix()+rand.Text()) // the name is valid
	}
}

var told sync.Once

// Tell names what the runs that this process follows may leave. Call it on every way out. Only the first call writes.
func Tell(w io.Writer, program string) { told.Do(func() { tell(w, program) }) }

func tell(w io.Writer, program string) {
	const mostNames = 10
	follower := os.Getenv(followerEnv)
	if !strings.HasPrefix(follower, ownPrefix()) {
		return
	}
	for _, left := range read(func(f *file) bool { return f.Follower == follower }) {
		names := left.names()
		if more := len(names) - mostNames; more > 0 {
			names = append(names[:mostNames], fmt.Sprintf("and %d more, listed in %s", more, left.path))
		}
		how := "to remove it, run"
		if secret.IsMasked(left.Command) {
			how = "to remove it, write what " + secret.Mask + " hides into this command, and run it"
		}
		fmt.Fprintf(w, "%s: this may be left on the server:\n  %s\n%s:\n  %s\n", program, strings.Join(names, "\n  "), how, left.Command)
		_ = left.Close() // nothing was written
	}
}
