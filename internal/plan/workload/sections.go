package workload

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"felix/internal/felix/settings"
	"felix/internal/small/enum"
	"felix/internal/small/phrase"
	"felix/internal/small/quantity"
)

// Settings holds key=value overrides for one component, such as the broker. They take precedence
// over the settings of the case's profile.
type Settings map[string]string

// String returns the settings as "a=1 b=2", sorted by key.
func (v *Settings) String() string { return strings.Join(v.pairs(), " ") }

// pairs returns the settings as KEY=VALUE, sorted by key.
func (v *Settings) pairs() []string {
	return phrase.Assignments(*v)
}

// Set adds one key=value pair, because the flag is repeatable. The last value of a key wins.
func (v *Settings) Set(s string) error {
	setting, err := settings.ParseSet(s)
	if err != nil {
		return err
	}
	if *v == nil {
		*v = Settings{}
	}
	(*v)[setting.Key] = setting.Value
	return nil
}

// Type returns the format, for the flag's help.
func (v *Settings) Type() string { return "key=value" }

// Section is a group of settings that a benchmark case can override, such as the broker's. The same
// override has two spellings:
//
//	--broker-set log_capacity=8   on the command line
//	broker.log_capacity: 8        in a grid file, where it is called a factor
type Section struct {
	Name       string
	Help       string                // help text of the flag --NAME-set
	SettingsOf func(*Case) *Settings // returns the case's overrides for this section
}

// Sections lists all sections, in the order of Case.Key.
var Sections = []Section{
	{
		Name:       "broker",
		Help:       "setting of the broker; repeatable",
		SettingsOf: func(c *Case) *Settings { return (*Settings)(&c.BrokerSet) },
	},
	{
		Name:       "client",
		Help:       "setting of the clients; repeatable",
		SettingsOf: func(c *Case) *Settings { return (*Settings)(&c.ClientSet) },
	},
	{
		Name:       "transport",
		Help:       "setting of the transport at both ends; repeatable",
		SettingsOf: func(c *Case) *Settings { return (*Settings)(&c.TransportSet) },
	},
	{
		Name:       SystemSection,
		Help:       "setting of a third-party system; repeatable",
		SettingsOf: func(c *Case) *Settings { return (*Settings)(&c.SystemSet) },
	},
}

// SystemSection holds the settings of third-party messaging systems, such as NATS.
const SystemSection = "system"

// SettingFactor splits a factor name such as "broker.log_capacity". The section is nil if the name
// does not denote a setting.
func SettingFactor(name string) (section *Section, key string) {
	sectionName, key, hasDot := strings.Cut(name, ".")
	if !hasDot {
		return nil, ""
	}
	for i := range Sections {
		if Sections[i].Name == sectionName {
			return &Sections[i], key
		}
	}
	return nil, ""
}

// KeyOfFactor returns the name of a factor without its section or VariablePrefix.
func KeyOfFactor(name string) string {
	if section, key := SettingFactor(name); section != nil {
		return key
	}
	return strings.TrimPrefix(name, VariablePrefix)
}

// SettingValue validates the value of one setting and returns its canonical spelling, so that 1MiB
// and 1024KiB compare equal. If the key is unknown, the error suggests the nearest one.
func SettingValue(section, key, text string) (string, error) {
	if section == SystemSection {
		return text, nil // this package does not know the settings of third-party systems
	}
	// Load a whole configuration with the setting applied last, and read its value back.
	setting := settings.Set{
		Section: section,
		Key:     key,
		Value:   text,
		From:    section + "." + key,
	}
	layers := settings.Layers{Overrides: append(slices.Clone(permissiveSettings), setting)}
	loaded, err := settings.LoadAll(layers, &settings.Broker{}, &settings.Client{}, &settings.Transport{})
	if err != nil {
		return "", err
	}
	return fmt.Sprint(loaded.Sections[section][key].Value), nil
}

// permissiveSettings neutralises the constraints between settings, so that SettingValue can validate
// one setting in isolation. The real combination is validated when the benchmark runs.
var permissiveSettings = []settings.Set{
	// conn_recv_window must be at least stream_recv_window.
	{Section: "transport", Key: "conn_recv_window", Value: "4GiB"},
	{Section: "transport", Key: "stream_recv_window", Value: "64KiB"},
	// fanout_batch_size must be at least event_batch_max_events.
	{Section: "broker", Key: "fanout_batch_size", Value: "1048576"},
}

// respellSettings gives the values of settings their plain spelling, so that FALSE and false make one case key.
func respellSettings(c *Case) {
	c.SystemSet = c.System.ownSettings(c.SystemSet)
	for _, section := range Sections {
		set := section.SettingsOf(c)
		*set = maps.Clone(*set) // copies of the case share the map
		for key, text := range *set {
			if section.Name == SystemSection {
				(*set)[key] = plainChoice(c.System.choices(key), text)
			} else {
				(*set)[key] = settings.Plain(section.Name, key, text)
			}
		}
	}
}

// plainChoice returns the choice that text means, or else text. Between two switch words, such as on and off, any other
// such word chooses too.
func plainChoice(choices []string, text string) string {
	if i := enum.Index(choices, text); i >= 0 {
		return choices[i]
	}
	typed, err := quantity.ParseBool(text)
	if err != nil || len(choices) != 2 {
		return text
	}
	first, errFirst := quantity.ParseBool(choices[0])
	_, errSecond := quantity.ParseBool(choices[1])
	switch {
	case errFirst != nil || errSecond != nil:
		return text
	case typed == first:
		return choices[0]
	}
	return choices[1]
}
