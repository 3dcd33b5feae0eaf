package session

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"felix/internal/runrecord"
	"felix/internal/workload"
)

// brokerCell is the configuration of a separate broker process (brokerd) for one cell, that is, one
// combination of benchmark parameters. It mirrors what latencydemo, the benchmark program, would
// set on a broker of its own.
type brokerCell struct {
	settings map[string]string // overrides for the settings file, as YAML scalars
	streams  []string          // streams to create, as tenant/namespace/name
	window   string            // connection receive window, which latencydemo must be told; "" = no flag needed
}

// settingsNotInFile lists the settings that brokerd gets from its command line, or from the
// credentials that --dev creates.
var settingsNotInFile = []string{"quic_bind", "metrics_bind", "streams", "caches", "tls_cert", "tls_key", "auth_jwks"}

// The tenant, namespace and stream that a trial uses. Further streams are latency-1, latency-2 and
// so on.
const (
	benchTenant    = "t1"
	benchNamespace = "default"
	benchStream    = "latency"
)

// brokerCellOf returns the configuration that, according to plan, latencydemo would give its own
// broker.
func brokerCellOf(plan *runrecord.Plan, c *workload.Cell) brokerCell {
	cell := brokerCell{settings: overridesIn(plan)}
	if sendWindow := c.Sizes.SendWindow; sendWindow > 0 {
		// The cell's flags already tell latencydemo the window, so cell.window stays empty.
		const connToStreamRatio = 4 // as in latencydemo
		streamWindow := max(1, sendWindow/connToStreamRatio)
		cell.settings["conn_recv_window"] = strconv.FormatInt(sendWindow, 10)
		cell.settings["stream_recv_window"] = strconv.FormatInt(streamWindow, 10)
	} else {
		cell.window = cell.settings["conn_recv_window"]
	}
	for i := range c.Case.Streams {
		name := benchTenant + "/" + benchNamespace + "/" + benchStream
		if i > 0 {
			name += "-" + strconv.Itoa(i)
		}
		cell.streams = append(cell.streams, name)
	}
	return cell
}

// overridesIn returns the broker and transport settings of plan that belong in the settings file.
func overridesIn(plan *runrecord.Plan) map[string]string {
	overrides := map[string]string{}
	for _, section := range []map[string]runrecord.Setting{plan.Config.Broker, plan.Config.Transport} {
		for key, s := range section {
			isDefault := s.From == "default" // leave brokerd its own default
			// A key such as "conn_recv_window (broker)" repeats a flag, which brokerCellOf handles.
			repeatsFlag := strings.Contains(key, " ")
			if isDefault || repeatsFlag || slices.Contains(settingsNotInFile, key) {
				continue
			}
			if text, ok := yamlScalar(s.Value); ok {
				overrides[key] = text
			}
		}
	}
	return overrides
}

// yamlScalar formats the value of a setting as YAML. It returns false for lists and maps.
func yamlScalar(v any) (text string, ok bool) {
	switch v := v.(type) {
	case string:
		return v, true
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64), true
	case bool:
		return strconv.FormatBool(v), true
	}
	return "", false
}

// yaml returns the content of the broker's settings file, leaving out the settings named in omit.
func (c *brokerCell) yaml(omit []string) []byte {
	var b bytes.Buffer
	b.WriteString("# The settings that latencydemo gives to a broker that it starts.\n")
	for _, key := range slices.Sorted(maps.Keys(c.settings)) {
		if !slices.Contains(omit, key) {
			fmt.Fprintf(&b, "%s: %s\n", key, c.settings[key])
		}
	}
	return b.Bytes()
}
