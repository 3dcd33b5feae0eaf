package service

import (
	"errors"
	"strings"

	"felix/internal/settings"
)

// Request holds the broker settings given on a command line. Its Options method combines them with the
// other sources of settings. An empty field overrides nothing.
type Request struct {
	Config          string   // path of a YAML file; if empty, $FELIX_BROKER_CONFIG is used
	Environ         []string // environment variables in the form of os.Environ
	Sets            []string // individual settings, each as key=value
	QUICBind        string   // UDP host:port on which the broker listens
	MetricsBind     string   // TCP host:port of the admin HTTP server
	Streams, Caches []string // if set, replace the lists from the file and the environment
	// Dev is the directory in which to generate development credentials. If empty, none are generated.
	Dev string
}

// DefaultDevStream is the stream that is registered if Request.Dev is set and no stream is configured.
const DefaultDevStream = "t1/default/latency"

// Options merges the defaults, the YAML file, the environment and the command line, in increasing order
// of precedence. If r.Dev is set, Options also generates and writes development credentials; otherwise
// the returned *Dev is nil. An error that the user can correct is a *settings.Error.
func (r Request) Options() (Options, *Dev, error) {
	layers, err := settings.LayersFor(r.Config, r.Environ)
	if err != nil {
		return Options{}, nil, err
	}
	if layers.Overrides, err = r.flags(); err != nil {
		return Options{}, nil, err
	}
	var brokerSettings settings.Broker
	var transportSettings settings.Transport
	resolved, err := settings.LoadAll(layers, &brokerSettings, &transportSettings)
	if err == nil && r.Dev != "" && len(brokerSettings.Streams) == 0 {
		// A development broker needs a stream to measure: load again with the default stream.
		stream := settings.Set{Key: "streams", Value: DefaultDevStream, From: "flag --dev"}
		layers.Overrides = append(layers.Overrides, stream)
		resolved, err = settings.LoadAll(layers, &brokerSettings, &transportSettings)
	}
	if err != nil {
		return Options{}, nil, err
	}
	o := Options{Broker: &brokerSettings, Transport: &transportSettings, Config: resolved.Sections}
	if r.Dev == "" {
		return o, nil, nil
	}
	d, err := newDev(r.Dev, &o) // adds the credentials to o
	return o, d, err
}

// flags returns the overrides given by flags. Later entries take precedence.
func (r Request) flags() ([]settings.Set, error) {
	var sets []settings.Set
	for _, text := range r.Sets {
		s, err := settings.ParseSet(text)
		if err != nil {
			return nil, err
		}
		s.From = "flag --set"
		sets = append(sets, s)
	}
	for _, s := range []settings.Set{
		{Key: "quic_bind", Value: r.QUICBind, From: "flag --quic-bind"},
		{Key: "metrics_bind", Value: r.MetricsBind, From: "flag --metrics-bind"},
		{Key: "streams", Value: strings.Join(r.Streams, ","), From: "flag --stream"},
		{Key: "caches", Value: strings.Join(r.Caches, ","), From: "flag --cache"},
	} {
		if s.Value != "" { // the flag was given
			sets = append(sets, s)
		}
	}
	return sets, nil
}

// Hint returns advice on how to fix an error returned by this package, or "" if there is none.
func Hint(err error) string {
	var e *settings.Error
	if errors.As(err, &e) {
		return e.Hint
	}
	return ""
}
