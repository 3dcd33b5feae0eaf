package store

import (
	"slices"
	"strings"

	"felix/internal/small/secret"
)

// hideSecrets masks the secrets in the command line and the texts of s. It may be called on a shallow copy.
func (s *Session) hideSecrets() {
	s.Notes = secret.HideEach(s.Notes, s.Command...)
	if s.Server != nil {
		s.Server = new(*s.Server)
		s.Server.Subject = secret.Hide(s.Server.Subject, s.Command...)
	}
	s.Command = secret.Args(s.Command)
	if len(s.Launch) > 0 {
		s.Launch = strings.Fields(secret.Seal(strings.Join(s.Launch, " ")))
	}
	if s.Grid != nil {
		s.Grid = new(*s.Grid)
		s.Grid.Cases = slices.Clone(s.Grid.Cases)
		for i, c := range s.Grid.Cases {
			s.Grid.Cases[i] = SessionCase{Name: secret.Key(c.Name), Key: secret.Key(c.Key)}
		}
	}
}
