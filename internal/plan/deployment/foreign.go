package deployment

import (
	"fmt"
	"io"

	"felix/internal/cli"
	"felix/internal/plan/deployment/foreign"
)

// readForeign returns nil and no error unless the named file is one of another tool.
func readForeign(name string) (*foreign.File, error) {
	return foreign.Read(name, func(key string) bool {
		key = optionName(key)
		return find(key) != nil || key == keySystem || key == keySystemSet
	})
}

func targetOf(f *foreign.File) Target {
	t := Target{System: f.System}
	for name, value := range f.Flags {
		*find(name).field(&t) = value
	}
	if len(f.Settings) > 0 {
		t.SystemSet = f.Settings
	}
	return t
}

// withUnreadableFiles adds the certificates and stores that cannot be read to err, the refusal of t's file, if that is a file of
// another tool. Only the flags of t tell which of them a run would need.
func (t Target) withUnreadableFiles(err error, environ []string) error {
	f, _ := readForeign(t.File) // its error is err
	if f == nil || f.Refused.Err() == nil || checkNotMistaken(t.File) != nil {
		return err
	}
	targetOf(f).overriddenBy(t).readCredentials(environ, &f.Refused)
	return f.Refused.Err()
}

// WriteReading prints how each key of t's file was understood, if that is a file of another tool.
func (t Target) WriteReading(w io.Writer) {
	f, err := readForeign(t.File)
	if f == nil || err != nil {
		return
	}
	const margin = "           "
	lines := []string{"target     " + t.File + ", " + f.Kind + "; flags override it"}
	for _, k := range f.Keys {
		lines = append(lines, fmt.Sprintf("%s%-33s -> %s", margin, k.Name, k.Meaning))
	}
	for _, line := range lines {
		fmt.Fprintln(w, cli.Wrap(line, margin+"  "))
	}
}
