// Package broker is a publish/subscribe broker over QUIC. It reads batches of messages from
// authenticated clients, keeps the newest messages of each stream for replay, and offers each batch
// to all subscriptions of its stream (the fan-out). Every queue is bounded, and every dropped
// message is counted where it was dropped.
//
// To embed a broker for clients in the same program, call [StartLocal]. For an address, certificate and
// keys of your own, pass a listener from package felix/client/endpoint to [Broker.Serve]. Package
// felix/broker/service adds what brokerd has: settings from files, an admin page and a memory limit.
//
// The bounded places where a message can wait or be dropped are called checkpoints, and are
// numbered 1 to 7. Checkpoints 1, 2 and 7 are in the client. In the broker, a message passes
// through these files:
//
//	request.go              read the header of a frame
//	request_publish.go      read its body into a pooled buffer
//	request_join.go         join it with the like publishes of the same read
//	ingress_admit.go        3: limit the bytes per connection and per tenant
//	ingress_schedule.go     4: queue the publish in its lane (one queue per stream), then take it to the fan-out
//	stream.go               set the offset, keep for replay, offer to every subscription
//	subscription_replay.go  a subscription that is behind reads from the ring until it has caught up
//	subscription_queue.go   5: the subscriber queue, and the policy if it is full
//	subscription_frames.go  6: join batches into frames in the writer's queue, within the limit on unwritten bytes
//	subscription_writer.go  write to the subscription's QUIC stream
//
// A publish that finds no room at checkpoint 3 or 4 is dropped, is refused or waits; see
// Config.PubIngressWait.
//
// The publishes of one stream are fanned out one at a time, in the order of arrival. With
// PolicyBlock a publish waits while a subscriber's queue is full. Such a publish occupies no
// goroutine, so a slow subscriber slows down only the publishers of its own stream, as long as the
// byte limits have room.
//
// Acks are sent in request order (request_reply.go). A publish is acked when it is accepted or, with
// AckOnCommit, when it has been fanned out.
//
// The package reads no flags, environment variables or files. It logs only to the logger in Config.
package broker
