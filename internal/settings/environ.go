package settings

import (
	"maps"
	"slices"
	"strings"
)

// readEnviron applies the FELIX_* variables in environ, whose entries have the form "NAME=value". If a name occurs twice,
// the last value wins. An unknown FELIX_* variable is an error, so that a typo is not silently ignored.
func (ld *loader) readEnviron(environ []string) error {
	// Include the sections that are not being loaded: broker and clients share one environment, so their variables are all
	// valid.
	keyByVariable := map[string]string{}
	for _, k := range Keys() {
		keyByVariable[k.Env] = k.Name
	}
	for _, kv := range environ {
		name, value, _ := strings.Cut(kv, "=")
		if !strings.HasPrefix(name, "FELIX_") || name == ConfigEnv {
			continue
		}
		if reason := whyRefused(name, name); reason != "" {
			return &Error{Where: "environment", What: reason, Hint: "unset " + name}
		}
		key, known := keyByVariable[name]
		if !known {
			names := append(slices.Collect(maps.Keys(keyByVariable)), ConfigEnv)
			return unknownError("environment", "variable", name, Nearest(name, names))
		}
		origin := "env " + name
		// If no loaded section has the key, the variable is ignored.
		_, err := ld.put(assignment{
			section:  anySection,
			key:      key,
			origin:   origin,
			errorPos: origin,
			parse:    func(k *Key) (any, error) { return k.parseText(value) },
		})
		if err != nil {
			return err
		}
	}
	return nil
}
