package workload

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/settings"
)

// Section is a group of settings that a benchmark case can override, such as the broker's. A setting is written as
// `--broker-set log_capacity=8` on the command line, and as the factor (parameter) "broker.log_capacity" in a grid file.
type Section struct {
	Name       string
	Help       string                // help text of the flag --NAME-set
	SettingsOf func(*Case) *Settings // returns the case's overrides for this section
}

// Sections lists all sections, in the order of Case.Key.
var Sections = []Section{
	{"broker", "setting of the broker; repeatable", func(c *Case) *Settings { return (*Settings)(&c.BrokerSet) }},
	{"client", "setting of the clients; repeatable", func(c *Case) *Settings { return (*Settings)(&c.ClientSet) }},
	{"transport", "setting of the transport at both ends; repeatable",
		func(c *Case) *Settings { return (*Settings)(&c.TransportSet) }},
	{systemSection, "setting of a system of others; repeatable", func(c *Case) *Settings { return (*Settings)(&c.SystemSet) }},
}

// systemSection holds the settings of third-party messaging systems, such as NATS. This package cannot validate them.
const systemSection = "system"

// settingFactor splits a factor name such as "broker.log_capacity". The section is nil if the name does not denote a
// setting.
func settingFactor(name string) (section *Section, key string) {
	prefix, key, dotted := strings.Cut(name, ".")
	i := slices.IndexFunc(Sections, func(s Section) bool { return s.Name == prefix })
	if !dotted || i < 0 {
		return nil, ""
	}
	return &Sections[i], key
}

// settingValue validates the value of one setting and returns its canonical spelling, so that 1MiB and 1024KiB compare
// equal. If the key is unknown, the error suggests the nearest one.
func settingValue(section, key, text string) (string, error) {
	if section == systemSection {
		return text, nil
	}
	set := settings.Set{Section: section, Key: key, Value: text, From: section + "." + key}
	layers := settings.Layers{Overrides: append(slices.Clone(permissiveSettings), set)} // set comes last, so it wins
	r, err := settings.LoadAll(layers, &settings.Broker{}, &settings.Client{}, &settings.Transport{})
	if err != nil {
		return "", err
	}
	return fmt.Sprint(r.Sections[section][key].Value), nil
}

// permissiveSettings neutralises the constraints between settings, so that settingValue can validate one setting in
// isolation. The real combination is validated when the benchmark runs.
var permissiveSettings = []settings.Set{
	{Section: "transport", Key: "conn_recv_window", Value: "4GiB"}, // must be at least stream_recv_window
	{Section: "transport", Key: "stream_recv_window", Value: "64KiB"},
	{Section: "broker", Key: "fanout_batch_size", Value: "1048576"}, // must be at least event_batch_max_events
}
