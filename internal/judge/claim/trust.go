package claim

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
)

// A claim is data from a stranger. This file finds what in it could act on the reader's terminal or machine.

// checkPrintable rejects JSON with a control character in any string. It could hide or forge output, or add a line to a
// server's configuration file.
func checkPrintable(text []byte) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber() // or a number beyond float64 would end the loop
	for token, err := decoder.Token(); err == nil; token, err = decoder.Token() {
		s, _ := token.(string)
		if strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsGraphic(r) && r != '\t' }) {
			return fmt.Errorf("%.40q has a control character", s)
		}
	}
	return nil
}

// plainSetting matches KEY=VALUE where the value is one word, or numbers with units. Any other value may name a file or a
// host, or mean more than one value to a server.
var plainSetting = regexp.MustCompile(`^\w[\w.]*=([a-zA-Z][\w-]*|-?\d+(\.\d+)*\w*( \d+\w*)*)$`)

// Variables returns the NAME=value entries that a trial of the side adds to its environment. A masked secret is left out,
// so that it comes from the reader's environment.
func (s *Side) Variables() (env []string) {
	for _, name := range slices.Sorted(maps.Keys(s.Env)) {
		if value := s.Env[name]; !secret.IsMasked(value) {
			env = append(env, name+"="+value)
		}
	}
	return env
}

// Demands lists what measuring the claim would do beyond sending a load, such as `run the command "./restart"`. It leaves
// out the sealed commands for which isOwn is true, because the reader has typed them.
func (c *Claim) Demands(isOwn func(sealed string) bool) []string {
	demands := c.Head.demands(isOwn)
	if c.Base != nil {
		demands = append(demands, c.Base.demands(isOwn)...)
	}
	return phrase.Distinct(demands)
}

func (s *Side) demands(isOwn func(sealed string) bool) (all []string) {
	add := func(what, text string) { all = append(all, fmt.Sprintf("%s %q", what, text)) }
	for _, command := range []string{string(s.Case.Setup), s.Case.Fault.Run} {
		if command != "" && !(secret.IsSealed(command) && isOwn(command)) {
			add("run the command", secret.Reveal(command))
		}
	}
	for _, variable := range s.Variables() {
		add("set the variable", variable)
	}
	if file := s.Case.PayloadFile; file != (workload.PayloadFile{}) {
		add("read and send the file", file.Path)
	}
	for _, section := range workload.Sections {
		set := *section.SettingsOf(&s.Case)
		for _, key := range slices.Sorted(maps.Keys(set)) {
			if setting := key + "=" + set[key]; !plainSetting.MatchString(setting) {
				add("apply --"+section.Name+"-set", setting)
			}
		}
	}
	return all
}
