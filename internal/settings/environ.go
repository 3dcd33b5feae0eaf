package settings

import (
	"maps"
	"slices"
	"strings"
)

// readEnviron reads the FELIX_* variables from entries of the form "NAME=value". If a name occurs
// twice, the last one counts.
func (ld *loader) readEnviron(environ []string) error {
	keyOf := map[string]string{} // by variable; of all sections, not only those of the targets
	for _, k := range Keys() {
		keyOf[k.Env] = k.Name
	}
	for _, kv := range environ {
		name, value, _ := strings.Cut(kv, "=")
		if !strings.HasPrefix(name, "FELIX_") || name == ConfigEnv {
			continue
		}
		if sentence := whyRefused(name, name); sentence != "" {
			return &Error{Where: "environment", What: sentence, Hint: "unset " + name}
		}
		key, known := keyOf[name]
		if !known {
			names := append(slices.Collect(maps.Keys(keyOf)), ConfigEnv)
			return unknownError("environment", "variable", name, Nearest(name, names))
		}
		from := "env " + name
		parse := func(k *Key) (any, error) { return k.parseText(value) }
		if _, err := ld.put("", key, from, from, parse); err != nil {
			return err
		}
	}
	return nil
}
