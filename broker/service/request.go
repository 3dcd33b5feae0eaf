package service

import (
	"errors"
	"strings"

	"felix/internal/felix/settings"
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
// the returned *Dev is nil. An error that the user can correct is a *SettingsError.
func (r Request) Options() (Options, *Dev, error) {
	o, err := r.loadSettings()
	if err != nil {
		return Options{}, nil, err
	}
	if r.Dev == "" {
		return o, nil, nil
	}
	dev, err := newDev(r.Dev, &o) // adds the credentials to o
	return o, dev, err
}

// loadSettings returns Options that hold the merged settings, and no credentials yet.
func (r Request) loadSettings() (Options, error) {
	layers, err := settings.LayersFor(r.Config, r.Environ)
	if err != nil {
		return Options{}, err
	}
	layers.Overrides, err = r.overrides()
	if err != nil {
		return Options{}, err
	}
	o := Options{Broker: new(settings.Broker), Transport: new(settings.Transport)}
	resolved, err := settings.LoadAll(layers, o.Broker, o.Transport)
	if err != nil {
		return Options{}, err
	}

	// A development broker needs a stream to measure. Only the merged settings show whether it has
	// one, so the default stream takes a second load.
	if r.Dev != "" && len(o.Broker.Streams) == 0 {
		defaultStream := settings.Set{Key: "streams", Value: DefaultDevStream, From: "flag --dev"}
		layers.Overrides = append(layers.Overrides, defaultStream)
		resolved, err = settings.LoadAll(layers, o.Broker, o.Transport)
		if err != nil {
			return Options{}, err
		}
	}
	o.Config = resolved.Sections
	return o, nil
}

// overrides returns the settings given by flags. Later entries take precedence, so a dedicated flag
// such as --quic-bind wins over --set.
func (r Request) overrides() ([]settings.Set, error) {
	var sets []settings.Set
	for _, text := range r.Sets {
		s, err := settings.ParseSet(text)
		if err != nil {
			return nil, err
		}
		s.From = "flag --set"
		sets = append(sets, s)
	}
	dedicated := []settings.Set{
		{Key: "quic_bind", Value: r.QUICBind, From: "flag --quic-bind"},
		{Key: "metrics_bind", Value: r.MetricsBind, From: "flag --metrics-bind"},
		{Key: "streams", Value: strings.Join(r.Streams, ","), From: "flag --stream"},
		{Key: "caches", Value: strings.Join(r.Caches, ","), From: "flag --cache"},
	}
	for _, s := range dedicated {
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
