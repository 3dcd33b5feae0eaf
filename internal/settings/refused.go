package settings

import (
	"fmt"
)

// refused lists settings of the original Felix that cannot exist on quic-go, with the nearest
// alternative. They get an error of their own. If they were silently ignored, somebody could tune
// them and measure nothing.
var refused = map[string]string{
	"FELIX_IO_RUNTIME_THREADS":         "use --procs / --cpus",
	"FELIX_PUMP_COLOCATE":              "use --procs / --cpus",
	"FELIX_WORKER_THREADS":             "use --procs / --cpus",
	"FELIX_INITIAL_MTU":                "the nearest settings are packet_size and mtu_discovery",
	"FELIX_MTU_UPPER_BOUND":            "the nearest settings are packet_size and mtu_discovery",
	"FELIX_MTU_BLACK_HOLE_COOLDOWN_MS": "the nearest settings are packet_size and mtu_discovery",
	"FELIX_INITIAL_CWND":               "nothing replaces it",
	"FELIX_ACK_ELICITING_THRESHOLD":    "nothing replaces it",
	"FELIX_ACK_FREQ_DISABLE":           "nothing replaces it",
	"FELIX_SUB_EGRESS_LANES":           "this broker has no lanes; the nearest setting is subscriber_queue_capacity",
	"FELIX_SUB_WRITER_LANES":           "this broker has no lanes; the nearest setting is subscriber_queue_capacity",
	"FELIX_SUB_LANE_SHARD":             "this broker has no lanes; the nearest setting is subscriber_queue_capacity",
	"FELIX_EVENT_SEND_WINDOW":          "the nearest setting is conn_recv_window of the peer",
	"FELIX_PUBLISH_CHUNK_BYTES":        "frames are not split; the nearest setting is publish_inflight_bytes",
}

// whyRefused returns why the setting of a variable is refused, or "" if it is not. name is what the
// user wrote: the variable or its key.
func whyRefused(name, variable string) string {
	if what, ok := refused[variable]; ok {
		return fmt.Sprintf("%s is not supported with quic-go: %s", name, what)
	}
	return ""
}
