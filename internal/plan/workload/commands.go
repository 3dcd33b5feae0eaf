package workload

import (
	"fmt"

	"felix/internal/small/phrase"
	"felix/internal/small/secret"
)

// A case is stored and shown with its commands sealed. secret.Reveal returns what to run.

// SealedCommands returns the flags --setup and --fault of c, as far as their values hold a digest.
func (c *Case) SealedCommands() []string { return c.commandFlags(secret.Seal) }

// MissingCommands is SealedCommands without the commands that this process has been given.
func (c *Case) MissingCommands() []string { return c.commandFlags(secret.Reveal) }

func (c *Case) commandFlags(form func(command string) string) (flags []string) {
	if secret.IsSealed(form(string(c.Setup))) {
		flags = append(flags, "--setup", c.Setup.String())
	}
	if secret.IsSealed(form(c.Fault.Run)) {
		flags = append(flags, "--fault", c.Fault.String())
	}
	return flags
}

// CommandHint is the advice for an error of CheckCommands.
const CommandHint = "give that flag with the command as it was"

// CheckCommands returns an error if c cannot run, because only the digest of one of its commands is known.
func (c *Case) CheckCommands() error {
	if missing := c.MissingCommands(); len(missing) > 0 {
		return fmt.Errorf("%s: this is only the digest of a command", phrase.Shell(missing...))
	}
	return nil
}
