// Package felixenv has what both Felix and the bench must know of the variables that begin with FELIX_. It is no part of Felix's
// settings, because the gate builds this bench with the Felix of the last release.
package felixenv

import "regexp"

// ConnStats is the variable of conn_stats_ms. Whoever sets it also wants to see the statistics.
const ConnStats = "FELIX_CONN_STATS_MS"

// The variables that Kubernetes gives every pod for a Service named felix, or felix-broker and the like.
var (
	serviceAddress = regexp.MustCompile(`^FELIX(_\w+)?_SERVICE_(HOST|PORT(_\w+)?)=`)
	serviceURL     = regexp.MustCompile(`^FELIX(_\w+)?_PORT=(tcp|udp|sctp)://`)
	servicePort    = regexp.MustCompile(`^FELIX(_\w+)?_PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?=`)
)

// OfKubernetes reports whether variable, as "NAME=value", only looks like a setting, and tells where a Service is.
func OfKubernetes(variable string) bool {
	return serviceAddress.MatchString(variable) || serviceURL.MatchString(variable) || servicePort.MatchString(variable)
}
