package cells

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"
	"strings"

	"felix/internal/optional"
	"felix/internal/runrecord"
)

// groupKey returns a key that is equal for two benchmark records if and only if they belong to the
// same cell: they measured the same workload on the same build, host and configuration.
//
// Cell.ID is a hash of the key, so any change to the fields or their order changes the IDs.
func groupKey(r *runrecord.Record, settingsDigest uint64) string {
	var key keyBuilder
	key.add(r.Kind, optional.OrZero(r.Arm), r.Case.Key)
	// Unlike the limits on the length of a run, the send window configures the broker, so a
	// different window makes a different cell.
	key.add(strconv.FormatInt(r.Case.SendWindow, 10))
	key.add(r.Host.Fingerprint, string(r.Lossless))
	key.addBuild(&r.Build)
	key.add(strconv.FormatUint(settingsDigest, 16))
	if r.BenchBuild != nil { // the trial was driven by a different binary from the one measured
		key.add("bench", optional.OrZero(r.Bench))
		key.add(optional.OrZero(r.BenchBuild.BinarySHA256))
		key.add(optional.OrZero(r.BenchBuild.TreeDigest))
	}
	for _, name := range slices.Sorted(maps.Keys(r.Env)) {
		key.add(name, r.Env[name])
	}
	key.add("perturbed")
	key.add(slices.Sorted(slices.Values(r.Perturbed))...)
	return key.String()
}

// cellID shortens a groupKey to 12 hexadecimal digits.
func cellID(key string) string {
	hash := sha256.Sum256([]byte(key))
	return hex.EncodeToString(hash[:6])
}

// keyBuilder joins fields into a key. It ends each field with a zero byte, so that the fields
// "ab", "c" and the fields "a", "bc" give different keys.
type keyBuilder struct{ strings.Builder }

func (k *keyBuilder) add(fields ...string) {
	for _, field := range fields {
		k.WriteString(field)
		k.WriteByte(0)
	}
}

func (k *keyBuilder) addBuild(b *runrecord.Build) {
	k.add(
		optional.OrZero(b.Commit),
		optional.OrZero(b.TreeDigest),
		optional.OrZero(b.BinarySHA256),
		optional.OrZero(b.QuicGo),
		b.Go,
		strconv.FormatBool(optional.OrZero(b.Dirty)),
		strconv.FormatBool(b.Race),
		strconv.FormatBool(b.Optimized),
		strconv.FormatBool(b.Coverage),
	)
}

// configDigest returns a hash of all settings in c. It adds up one hash per setting, so it does not
// depend on map order. Sorting the keys instead took half of the time per record.
func configDigest(c *runrecord.Config) uint64 {
	var digest uint64
	for _, component := range componentsOf(c) {
		for name, setting := range component.settings {
			h := fnv.New64a()
			h.Write([]byte(component.prefix + name + "="))
			h.Write([]byte(valueText(setting.Value)))
			digest += h.Sum64()
		}
	}
	return digest
}

// flattenConfig returns all settings in c as text, under keys such as "broker.NAME".
func flattenConfig(c *runrecord.Config) map[string]string {
	config := map[string]string{}
	for _, component := range componentsOf(c) {
		for name, setting := range component.settings {
			config[component.prefix+name] = valueText(setting.Value)
		}
	}
	return config
}

type componentSettings struct {
	prefix   string
	settings map[string]runrecord.Setting
}

func componentsOf(c *runrecord.Config) [3]componentSettings {
	return [3]componentSettings{
		{prefix: "broker.", settings: c.Broker},
		{prefix: "client.", settings: c.Client},
		{prefix: "transport.", settings: c.Transport},
	}
}

// valueText formats the value of a setting, or returns "?" if it has no JSON form. The result is
// the same whether the value was set by a program or decoded from JSON, which turns all numbers
// into floats.
func valueText(v any) string {
	switch v := v.(type) {
	case string:
		return v
	case bool:
		return strconv.FormatBool(v)
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	}
	b, err := json.Marshal(v)
	if err != nil {
		return "?"
	}
	return string(b)
}
