package settings

// hiddenSecret is shown in place of a secret that is not empty.
const hiddenSecret = "(set)"

// Resolved is the result of LoadAll: the value of every setting, and where the value came from.
// Origins and Sections are safe to display, because they hide secrets. Only Marshal reveals them.
type Resolved struct {
	// Origins holds the settings of all sections, by key. If two sections share a key, such as
	// max_frame_bytes, the section that was passed to LoadAll last wins.
	Origins map[string]Origin
	// Sections holds the settings by section name: "broker", "client" or "transport".
	Sections map[string]Document

	withSecrets map[string]Document // like Sections, but with the real values
}

// Document holds the settings of one section, by key. Its JSON form is {key: {"value": ..., "from": ...}}.
type Document map[string]Origin

func newResolved() *Resolved {
	return &Resolved{
		Origins:     map[string]Origin{},
		Sections:    map[string]Document{},
		withSecrets: map[string]Document{},
	}
}

// addSection stores the values of one section, both with and without secrets.
func (r *Resolved) addSection(t *table, values map[string]Origin) {
	redacted := Document{}
	for name, origin := range values {
		if t.find(name).Secret && origin.Value != "" {
			origin.Value = hiddenSecret
		}
		redacted[name] = origin
		r.Origins[name] = origin
	}
	r.Sections[t.section] = redacted
	r.withSecrets[t.section] = values
}
