package workload

import "strings"

// This file connects a benchmark case with its text forms. Key identifies a case, Flags lets
// command-line flags set one, and Args turns one back into a command line.

// Key returns a string that identifies a resolved case, for example
//
//	payload=4096 batch=64 fanout=1 load=flood acks=none
//
// It lists the main factors and every factor that differs from its default, in a fixed order. Cases
// with equal keys are identical. Seeds, run lengths and output options are not part of the key.
func (c Case) Key() string {
	var words []string
	for i := range Factors {
		f := &Factors[i]
		level := f.Level(&c)
		explainsRate := f.Name == "arrival" && c.Rate > 0 // a rate is always shown with its arrival pattern
		if f.Main || level != f.Default(&c) || explainsRate {
			words = append(words, f.Name+"="+level)
		}
	}
	for _, s := range Sections {
		for _, setting := range s.SettingsOf(&c).pairs() { // KEY=VALUE
			words = append(words, s.Name+"."+setting)
		}
	}
	return strings.Join(words, " ")
}

// Flag is a flag of latencydemo, the benchmark command. It sets a factor, a field of Sizes, or the
// settings of a Section.
type Flag struct {
	Name, Help string
	Value      Value
}

// Flags returns the flags that set this case.
func (c *Case) Flags() []Flag {
	var flags []Flag
	for _, f := range Factors {
		if name := f.FlagName(); name != "" {
			flags = append(flags, Flag{Name: name, Help: f.Help, Value: f.value(c)})
		}
	}
	for _, s := range Sections {
		flags = append(flags, Flag{Name: s.Name + "-set", Help: s.Help, Value: s.SettingsOf(c)})
	}
	return flags
}

// Args returns the latencydemo arguments that reproduce a resolved case. To use a broker that is
// already running, the caller must add the flags for its address and credentials.
func (c Case) Args() []string {
	minimal := c.withoutDerived()
	var args []string
	for i := range Factors {
		args = append(args, Factors[i].args(&minimal)...)
	}
	for _, s := range Sections {
		for _, setting := range s.SettingsOf(&minimal).pairs() {
			args = append(args, "--"+s.Name+"-set", setting)
		}
	}
	return args
}

// args returns the arguments that give the factor its level in c, or nil if none are needed.
func (f *Factor) args(c *Case) []string {
	level := f.Level(c)
	// The Default of awake is "off" for the sake of old records, but omitting its flag means "auto".
	isFlagDefault := level == f.Default(c) && f.Name != "awake"
	switch {
	case isFlagDefault || level == "auto":
		return nil
	case f.Name == ProbeWord:
		return []string{ProbeWord, level}
	case level == "true": // a boolean flag takes no value
		return []string{"--" + f.FlagName()}
	default:
		return []string{"--" + f.FlagName(), level}
	}
}

// withoutDerived resets the fields that Resolve would derive anyway, so that they need no flags.
func (c Case) withoutDerived() Case {
	minimal := c
	minimal.Acks = AcksAuto
	minimal.Load = LoadAuto
	minimal.Awake = AwakeAuto

	// Restore a field if Resolve would choose a different level, or would fail. The order matters:
	// the automatic load depends on the acks, and awake depends on both.
	if resolved, err := minimal.Resolve(); err != nil || resolved.Acks != c.Acks {
		minimal.Acks = c.Acks
	}
	if resolved, err := minimal.Resolve(); err != nil || resolved.Load != c.Load {
		minimal.Load = c.Load
	}
	if resolved, err := minimal.Resolve(); err != nil || resolved.Awake != c.Awake {
		minimal.Awake = c.Awake
	}

	if len(c.PayloadMix) > 0 {
		minimal.Payload = DefaultPayload // Resolve set Payload to the mean of the mix
	}
	if len(c.Tenants) > 0 {
		minimal.Rate = 0 // Resolve set Rate to the sum of the tenants' rates
	}
	return minimal
}
