// Package client publishes to a Felix broker and subscribes from it over QUIC.
//
// A Client talks to one broker on behalf of one tenant. It opens publishers and subscriptions:
//   - A Publisher is a pool of connections and QUIC streams. It sends batches without waiting for
//     the acknowledgements (acks) of earlier ones, up to a limit in bytes. Publish copies the
//     payloads; PublishFunc lets the caller write them straight into the frame.
//   - A Subscription receives the messages of one logical stream, a Scope. The application
//     reads them with Next.
//
// Package felix/client/endpoint makes the TLS configuration, and has the options and statistics of the
// connections.
//
// Every queue is bounded and has a policy for when it is full. A subscriber learns of every drop from
// Events.Missed, and a publisher of every refusal from its Ack. With Config.Reconnect, both outlast their
// connections.
//
// The package reads no flags, environment variables or files. It logs only to Config.Logger.
package client
