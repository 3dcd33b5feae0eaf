// Package omb reads the workload files of the OpenMessaging Benchmark (github.com/openmessaging/benchmark), and translates their
// keys into factors of a case. It refuses, by name, every key that a case cannot honour. It runs nothing.
package omb

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gopkg.in/yaml.v3"

	"felix/internal/felix/settings"
	"felix/internal/small/quantity"
	"felix/internal/small/typo"
	"felix/internal/small/yamlfile"
)

// keys are the fields of OMB's class Workload. The last one is of Redpanda's fork.
var keys = strings.Fields(`name topics partitionsPerTopic keyDistributor messageSize messageSizeDistribution payloadFile
	useRandomizedPayloads randomBytesRatio randomizedPayloadPoolSize producersPerTopic subscriptionsPerTopic
	consumerPerSubscription producerRate consumerBacklogSizeGB backlogDrainRatio testDurationMinutes warmupDurationMinutes
	sampleRateMillis`)

// File is a workload file whose keys are all known. Translate checks their values.
type File struct {
	path   string
	values map[string]*yaml.Node // without the keys whose value is null, which OMB takes as absent
}

// Read reads the workload file at path. Its errors are of type *settings.Error.
func Read(path string) (*File, error) {
	const hint = "want a file like those in workloads/ of the OpenMessaging Benchmark"
	data, err := readSmall(path)
	if err != nil {
		return nil, &settings.Error{What: "workload: " + err.Error(), Hint: hint, Err: err}
	}
	root, err := yamlfile.Root(data, path, hint)
	if err != nil {
		return nil, err
	}
	if root == nil || root.Kind != yaml.MappingNode {
		return nil, &settings.Error{Where: path, What: "want keys with values, as topics: 1", Hint: hint}
	}
	f := &File{path: path, values: map[string]*yaml.Node{}}
	seen := map[string]bool{}
	for pair := range slices.Chunk(root.Content, 2) {
		key, value := pair[0].Value, pair[1]
		switch {
		case !slices.Contains(keys, key):
			return nil, unknownKey(f.position(pair[0]), key)
		case seen[key]:
			return nil, &settings.Error{Where: f.position(pair[0]), What: key + " is given twice", Hint: "remove one of them"}
		case value.Tag != "!!null":
			f.values[key] = value
		}
		seen[key] = true
	}
	return f, nil
}

func readSmall(path string) ([]byte, error) {
	const maxBytes = 1 << 20
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // only read
	data, err := io.ReadAll(io.LimitReader(file, maxBytes+1))
	if err == nil && len(data) > maxBytes {
		err = fmt.Errorf("%s: want at most 1 MiB", path)
	}
	return data, err
}

func unknownKey(where, key string) error {
	hint := "remove it: the bench cannot honour it"
	if nearest := typo.Nearest(key, keys); nearest != "" {
		hint = "did you mean " + nearest + "?"
	}
	if key == "driverClass" {
		hint = "this is the file of a driver: give one from workloads/; --target takes a driver file for Kafka"
	}
	return &settings.Error{Where: where, What: fmt.Sprintf("unknown key %q", key), Hint: hint}
}

// Name returns a word for the workload file at path: its name without directory and extension.
func Name(path string) string {
	base := filepath.Base(path)
	return strings.Join(strings.Fields(strings.TrimSuffix(strings.TrimSuffix(base, ".yaml"), ".yml")), "_")
}

// ParseScale parses the factor by which a workload shrinks or grows.
func ParseScale(s string) (float64, error) {
	scale, err := quantity.ParseShare(s)
	if err != nil || scale < 1e-6 || scale > 1000 {
		return 0, errors.New("want a factor from 0.000001 to 1000, as 0.01")
	}
	return scale, nil
}

func (f *File) position(n *yaml.Node) string { return fmt.Sprintf("%s:%d", f.path, n.Line) }

func (f *File) has(key string) bool { return f.values[key] != nil }

// text returns the value of a key, or "" if it is absent or no scalar.
func (f *File) text(key string) string {
	if !f.has(key) {
		return ""
	}
	return strings.TrimSpace(f.values[key].Value)
}

// refusal returns an error that names the key, its value and its line.
func (f *File) refusal(key, hint, format string, args ...any) error {
	what := fmt.Sprintf(format, args...)
	if !f.has(key) {
		return &settings.Error{Where: f.path, What: key + " is missing: " + what, Hint: hint}
	}
	named := strings.Join(append([]string{key}, strings.Fields(f.text(key))...), " ")
	return &settings.Error{Where: f.position(f.values[key]), What: named + ": " + what, Hint: hint}
}

// findPayload returns the path of the payloadFile. OMB resolves it in its working directory, which is the one above workloads/.
// That directory comes first, because the bench can run anywhere.
func (f *File) findPayload() (string, error) {
	name := filepath.FromSlash(f.text("payloadFile"))
	if filepath.IsAbs(name) {
		return name, nil
	}
	own, err := filepath.Abs(filepath.Dir(f.path))
	if err != nil {
		return "", err
	}
	dirs := []string{".", own, filepath.Dir(own)}
	for dir := own; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if filepath.Base(dir) == "workloads" {
			dirs = slices.Insert(dirs, 0, filepath.Dir(dir))
			break
		}
	}
	for _, dir := range dirs {
		path := filepath.Join(dir, name)
		if _, err := os.Stat(path); err == nil {
			return path, nil
		}
	}
	return "", errors.New("no such file above workloads/, in this directory, or beside the workload")
}

// parseNumber parses a YAML number that is not negative, also in quotes.
func parseNumber(s string) (float64, bool) {
	n, err := strconv.ParseFloat(strings.ReplaceAll(s, "_", ""), 64)
	looksOctal := len(s) > 1 && s[0] == '0' && s[1] != '.'
	return n, err == nil && !looksOctal && n >= 0 && !math.IsInf(n, 0)
}
