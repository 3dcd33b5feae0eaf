package settings

import "fmt"

// refused maps environment variables that this implementation cannot support to advice on what to use instead. They are
// settings of the original Felix broker that have no equivalent in quic-go. Using one is an error: if the setting were
// silently ignored, a user could tune it and measure no effect.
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

// whyRefused returns the error message for a refused variable, or "" if the variable is not refused. userSpelling is how
// the user referred to the setting: by the variable name, or by its key in YAML or a flag.
func whyRefused(userSpelling, variable string) string {
	if advice, ok := refused[variable]; ok {
		return fmt.Sprintf("%s is not supported with quic-go: %s", userSpelling, advice)
	}
	return ""
}
