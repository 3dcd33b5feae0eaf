package cmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"felix/internal/cli"
	"felix/internal/show/markup"
	"felix/internal/small/secret"
)

// Exit codes of most commands. For ab, aa, bisect and reproduce, 2 means "no answer" for any reason,
// not only a usage error. See matrix --help.
const (
	ExitOK     = 0
	ExitFailed = 1 // a trial is invalid or failed, a build is worse, or a claim is not reproduced
	ExitUsage  = 2 // wrong flags, grid or session
)

const ExitCannotJudge = 2 // the arms cannot be compared; the other exit codes come from the verdict

// Console holds a command's standard streams and its Ctrl-C state.
type Console struct {
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	Live           *cli.Live // status line on stderr, redrawn in place
	Stops          cli.Stops // set by WatchStops
}

// Log prints a message to stderr, with secrets masked. It is safe for concurrent use.
func (c *Console) Log(text string) { c.Live.Println("matrix: " + secret.Hide(text)) }

func (c *Console) Logf(format string, args ...any) { c.Log(fmt.Sprintf(format, args...)) }

// WatchStops installs the Ctrl-C handler, and returns a function that removes it. The first Ctrl-C cancels the
// context c.Stops.Soft, which lets the running trial finish. The second cancels c.Stops.Hard, which kills the
// trial.
func (c *Console) WatchStops() (release func()) {
	c.Stops, release = cli.WatchStops(func() {
		c.Log("interrupted: stopping after the running trial; press Ctrl-C again to stop at once")
	})
	return release
}

// PrintResult writes plain text to stdout. If markdownFile is not "", it also appends the text to that file,
// as a code block.
func PrintResult(stdout io.Writer, markdownFile, text string) error {
	if _, err := io.WriteString(stdout, text); err != nil {
		return err
	}
	if markdownFile == "" {
		return nil
	}
	return AppendMarkdown(markdownFile, func(w io.Writer) error {
		_, err := io.WriteString(w, markup.CodeBlock(text))
		return err
	})
}

// AppendMarkdown opens the --markdown file for appending and passes it to write.
func AppendMarkdown(file string, write func(io.Writer) error) error {
	f, err := os.OpenFile(file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("--markdown: %w", err)
	}
	return errors.Join(write(f), f.Close())
}

// WriteJSON writes v as indented JSON to the file dir/name.
func WriteJSON(dir, name string, v any) error {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return os.WriteFile(filepath.Join(dir, name), append(text, '\n'), 0o644)
}

// WriteSessionFile implements --session-file: it writes the path dir to file, for use by scripts. file may be "".
func WriteSessionFile(file, dir string) error {
	if file == "" {
		return nil
	}
	if err := os.WriteFile(file, []byte(dir+"\n"), 0o644); err != nil {
		return cli.Usagef("give the name of a writable file", "--session-file: %w", err)
	}
	return nil
}
