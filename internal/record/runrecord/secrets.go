package runrecord

import (
	"maps"
	"slices"
	"strings"

	"felix/internal/small/secret"
)

// HideSecrets masks the secrets in the command line and the texts of r. It replaces slices and maps instead of changing
// them, so it may be called on a shallow copy. Encode calls it.
func (r *Record) HideSecrets() { r.hideSecrets(secret.Args) }

func (r *Record) hideSecrets(maskArgs func([]string) []string) {
	r.Case.Key = secret.Key(r.Case.Key)
	r.Reasons = secret.HideEach(r.Reasons, r.Command...)
	r.Warnings = secret.HideEach(r.Warnings, r.Command...)
	r.Findings = slices.Clone(r.Findings)
	for i, f := range r.Findings {
		r.Findings[i].Text = secret.Hide(f.Text, r.Command...)
	}
	r.ServerOutput = secret.Hide(r.ServerOutput, r.Command...)
	r.hideServerLines()
	if r.Error != nil {
		r.Error = new(secret.Hide(*r.Error, r.Command...))
	}
	r.Command = maskArgs(r.Command)
	if words := secret.Words(r.Rerun); len(words) > 0 {
		if masked := maskArgs(words[1:]); !slices.Equal(masked, words[1:]) {
			r.Rerun = Rerun(masked)
		}
	}
	r.Env = maps.Clone(r.Env)
	for name, value := range r.Env {
		if secret.IsName(name) && !secret.IsLabel(value) {
			delete(r.Env, name) // as MeasuredEnv does
		} else {
			r.Env[name] = strings.TrimPrefix(secret.Variable(name+"="+value), name+"=")
		}
	}
}

// hideServerLines masks the secrets in the lines of the episodes. It replaces the slices that it changes.
func (r *Record) hideServerLines() {
	r.Episodes = slices.Clone(r.Episodes)
	for i, e := range r.Episodes {
		r.Episodes[i].ServerLines = secret.HideEach(e.ServerLines, r.Command...)
	}
}
