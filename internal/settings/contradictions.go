package settings

import "fmt"

// crossCheck returns an error if individually valid values contradict each other. Every key has a
// value of its own type by now, so the type assertions in this file cannot fail.
func (ld *loader) crossCheck() error {
	if transport := ld.section("transport"); transport != nil {
		if err := checkWindows(transport.values); err != nil {
			return err
		}
	}
	if broker := ld.section("broker"); broker != nil {
		if err := checkCertificate(broker.values); err != nil {
			return err
		}
		return checkBatches(broker.values)
	}
	return nil
}

// checkWindows rejects a connection window that is smaller than the window of a single stream.
func checkWindows(values map[string]Origin) error {
	conn := values["conn_recv_window"]
	stream := values["stream_recv_window"]
	connBytes := conn.Value.(int64)
	streamBytes := stream.Value.(int64)
	if connBytes >= streamBytes {
		return nil
	}
	return &Error{
		Where: conn.From,
		What: fmt.Sprintf("conn_recv_window of %s is below stream_recv_window of %s (%s)",
			FormatSize(connBytes), FormatSize(streamBytes), stream.From),
		Hint: "set conn_recv_window to at least stream_recv_window, because it covers all streams",
	}
}

// checkCertificate rejects a certificate without its key, and a key without its certificate.
func checkCertificate(values map[string]Origin) error {
	const hint = "give both, or neither for a development certificate"
	cert := values["tls_cert"]
	key := values["tls_key"]
	if cert.Value != "" && key.Value == "" {
		return &Error{Where: cert.From, What: "tls_cert without tls_key", Hint: hint}
	}
	if cert.Value == "" && key.Value != "" {
		return &Error{Where: key.From, What: "tls_key without tls_cert", Hint: hint}
	}
	return nil
}

// checkBatches rejects an event_batch_max_events above fanout_batch_size. Such a value would have
// no effect, because a frame never holds more than fanout_batch_size events. The default is exempt,
// because the user did not choose it.
func checkBatches(values map[string]Origin) error {
	events := values["event_batch_max_events"]
	fanout := values["fanout_batch_size"]
	maxEvents := max(1, fanout.Value.(int64)) // 0 also means one event
	if events.From == originDefault || events.Value.(int64) <= maxEvents {
		return nil
	}
	return &Error{
		Where: events.From,
		What: fmt.Sprintf("event_batch_max_events of %d has no effect, because fanout_batch_size is %d (%s)",
			events.Value, fanout.Value, fanout.From),
		Hint: "raise fanout_batch_size, or lower event_batch_max_events",
	}
}
