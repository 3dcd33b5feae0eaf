package systemtest

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver/drivertest"
)

// Inhabited adds the commands to drivertest.HarmsNothing.
type Inhabited struct {
	drivertest.Inhabited
	Flags []string // that reach the server, as --system and --broker
	// Published reports whether a run has begun to publish to the stream of that name.
	Published func(t *testing.T, stream string) bool
	// Uses has, by name, the ways in which somebody may take over a stream that a killed run has left: by replacing it with
	// their own, by writing to it, or by adding a group.
	Uses map[string]func(t *testing.T, stream string)
	// Delete deletes a stream and what Uses have added. It fails the test if the stream does not exist.
	Delete func(t *testing.T, stream string)
}

// CommandsHarmNothing tries a search for the capacity, and --remove after killed runs.
func (in Inhabited) CommandsHarmNothing(t *testing.T) {
	t.Run("capacity", func(t *testing.T) {
		in.Outlives(t, func() {
			args := slices.Concat([]string{"capacity", "--limit", "p50=1s", "--payload", "4KiB", "--budget", "15s", "--awake", "off"}, in.Flags)
			out, _ := (&Quitted{home: t.TempDir()}).command(t, racetest.Command(t, "latencydemo"), args...).CombinedOutput() // it may lack room
			if text := string(out); strings.Contains(text, "FAULT") || !strings.Contains(text, "\ncapacity") && !strings.Contains(text, "can spare") {
				t.Errorf("want a capacity or a refusal, and no blame:\n%s", out)
			}
		})
	})
	t.Run("killed", func(t *testing.T) {
		in.Outlives(t, func() { in.killAndRemove(t, "left", func(*testing.T, string) {}, "nothing is left") })
	})
	for name, use := range in.Uses {
		t.Run("killed, and "+name, func(t *testing.T) {
			stream := "left-" + strings.ReplaceAll(name, " ", "-")
			in.Outlives(t, func() {
				in.killAndRemove(t, stream, use, stream+" stays on the server")
				in.Delete(t, stream)
			})
		})
	}
}

// killAndRemove kills a run that has created a stream, calls use, and wants --remove to print a text.
func (in Inhabited) killAndRemove(t *testing.T, stream string, use func(*testing.T, string), want string) {
	user, latencydemo := &Quitted{home: t.TempDir()}, racetest.Command(t, "latencydemo")
	run := user.command(t, latencydemo, slices.Concat(in.Flags, []string{"--stream", stream, "--rate", "10", "--duration", "1m", "--awake", "off"})...)
	run.Stderr = os.Stderr
	if err := run.Start(); err != nil {
		t.Fatal(err)
	}
	began := eventually(t, func() bool { return in.Published(t, stream) })
	_, _ = run.Process.Kill(), run.Wait() // the second tells of the first
	lists := user.lists()
	if !began || len(lists) != 1 {
		t.Fatalf("published: %t, with %d lists of remains", began, len(lists))
	}
	use(t, stream)
	id := strings.TrimSuffix(lists[0].Name(), filepath.Ext(lists[0].Name()))
	out, err := user.command(t, latencydemo, slices.Concat(in.Flags, []string{"--remove", id})...).CombinedOutput()
	if err != nil || !strings.Contains(strings.Join(strings.Fields(string(out)), " "), want) || user.hasList() {
		t.Errorf("--remove: %v, with %d lists left; want %q in:\n%s", err, len(user.lists()), want, out)
	}
}
