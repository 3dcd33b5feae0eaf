// Package wire encodes and decodes Felix frames: header, batches, acks and JSON messages. It only
// converts bytes: it uses no sockets, clocks or goroutines and keeps no state.
//
// A frame is a 12-byte header and a body. The [Flags] tell the kind of the body. Each kind has an
// Append function, which writes a whole frame, and a Parse function, which reads only the body:
//
//	JSON message   AppendMessage       ParseMessage
//	publish batch  PublishBatch.Append ParsePublishBatch, ParsePublishHead
//	event batch    EventBatch.Append   ParseEventBatch
//	publish ack    PublishAck.Append   ParsePublishAck
//
// Parsers never panic on bad input. Before they allocate memory for a count or length in the input,
// they check that the input holds that many bytes. Binary parsers return slices of their input;
// JSON parsers return copies.
//
// The package does not interpret values. Broker and client decide, for example, that a missing ack
// mode means acked, or who may publish where.
package wire
