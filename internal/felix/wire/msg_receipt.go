package wire

const typePublishReceipt = "publish_receipt"

// PublishReceipt counts all publishes without acks that the broker has read from one QUIC stream. It is the last
// reply of a broker that stops. It extends version 1 of the protocol, so a broker sends it only on a stream
// with Auth.Notices, and only if there were such publishes.
type PublishReceipt struct {
	Batches  uint64
	Messages uint64 // in those batches
}

// Type returns "publish_receipt".
func (PublishReceipt) Type() string { return typePublishReceipt }

func (m PublishReceipt) appendFields(dst []byte) []byte {
	dst = appendUintField(dst, fieldBatches, m.Batches)
	return appendUintField(dst, fieldMessages, m.Messages)
}
