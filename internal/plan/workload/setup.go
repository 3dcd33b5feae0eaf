package workload

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"felix/internal/plan/levels"
	"felix/internal/small/secret"
)

// Setup is a shell command that prepares a server which the bench has started, before the first client of the load connects.
// The zero value, written "none", prepares nothing. Set keeps the command sealed; see secret.Seal.
type Setup string

// DefaultSetupTime is how long a Setup may take without --ready-timeout.
const DefaultSetupTime = time.Minute

// String returns the text that Set can parse.
func (s Setup) String() string { return cmp.Or(secret.Seal(string(s)), "none") }

// Set takes a command, or "none".
func (s *Setup) Set(text string) error {
	if levels.IsWord(text, "none") {
		*s = ""
		return nil
	}
	command := strings.TrimSpace(text)
	if err := checkCommandOfKey(command); err != nil {
		return err
	}
	*s = Setup(secret.Seal(command))
	return nil
}

// Type returns the format, for the flag's help.
func (s Setup) Type() string { return "COMMAND" }

func (s Setup) MarshalText() ([]byte, error) { return []byte(secret.Seal(string(s))), nil }

func (s *Setup) UnmarshalText(b []byte) error {
	*s = Setup(secret.Seal(string(b)))
	return nil
}

// checkSetup rejects a setup in a case that has no server for it.
func (c *Case) checkSetup() error {
	command := secret.Reveal(string(c.Setup))
	switch {
	case command == "":
		return nil
	case c.Topology == TopologyExternal || c.Topology == TopologyCluster:
		return errors.New("--setup: only a server that the bench starts is prepared, not one that runs already")
	case c.System == SystemFelix:
		return FactorErrorf("setup", "needs --system: Felix has nothing to prepare")
	}
	if err := checkCommandOfKey(command); err != nil { // a stored case has not passed through Set
		return fmt.Errorf("--setup: %w", err)
	}
	return nil
}
