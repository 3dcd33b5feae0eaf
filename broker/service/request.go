package service

import (
	"errors"
	"strings"

	"felix/internal/settings"
)

// Request has the settings from a command line. Empty fields change nothing.
type Request struct {
	Config          string   // YAML file; if empty, the file that FELIX_BROKER_CONFIG names
	Environ         []string // environment variables in the form of os.Environ
	Sets            []string // key=value
	QUICBind        string
	MetricsBind     string
	Streams, Caches []string // they replace the streams and caches from the file and the environment
	// Dev is a directory for new development credentials. If it is empty, none are made.
	Dev string
}

// DefaultDevStream is the stream that a broker with Request.Dev gets if no other is set.
const DefaultDevStream = "t1/default/latency"

// Options combines the settings from defaults, file, environment and command line. With Dev it also
// makes and writes the credentials; otherwise the *Dev is nil. An error that the user can correct
// is a *settings.Error.
func (r Request) Options() (Options, *Dev, error) {
	layers, err := settings.LayersFor(r.Config, r.Environ)
	if err != nil {
		return Options{}, nil, err
	}
	if layers.Overrides, err = r.flags(); err != nil {
		return Options{}, nil, err
	}
	var b settings.Broker
	var t settings.Transport
	resolved, err := settings.LoadAll(layers, &b, &t)
	if err == nil && r.Dev != "" && len(b.Streams) == 0 {
		stream := settings.Set{Key: "streams", Value: DefaultDevStream, From: "flag --dev"}
		layers.Overrides = append(layers.Overrides, stream)
		resolved, err = settings.LoadAll(layers, &b, &t)
	}
	if err != nil {
		return Options{}, nil, err
	}
	o := Options{Broker: &b, Transport: &t, Config: resolved.Sections}
	if r.Dev == "" {
		return o, nil, nil
	}
	d, err := newDev(r.Dev, &o) // adds the credentials to o
	return o, d, err
}

// flags returns the settings from flags. A later one overrides an earlier one.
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

// Hint returns what the user can do about an error of this package, or "" if that is not known.
func Hint(err error) string {
	var e *settings.Error
	if errors.As(err, &e) {
		return e.Hint
	}
	return ""
}
