package transport

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestCreditFields(t *testing.T) {
	if err := creditFieldsError(); err != nil {
		t.Error(err)
	}
}

// A broker that was built with another quic-go could not see credit, and did not say so.
func TestListenWarnsOfMissingFields(t *testing.T) {
	for want, check := range map[string]*func() error{
		"cannot see the clients' flow-control credit": &creditFieldsError,
		"cannot ping clients":                         &pingFieldsError,
	} {
		synctest.Test(t, func(t *testing.T) {
			defer func(original func() error) { *check = original }(*check)
			*check = func() error { return errors.New("a field is missing") }
			warned.Clear()
			var log strings.Builder
			logging := Config{Logger: slog.New(slog.NewTextHandler(&log, nil))}
			newSimNetwork(t, time.Millisecond).pair(t, logging, logging)
			if got := log.String(); strings.Count(got, "version of quic-go") != 1 || !strings.Contains(got, want) {
				t.Errorf("log %q, want one warning: %s", got, want)
			}
		})
	}
}
