package runrecord

// Versions names the software of a third-party system that a trial measured. Build describes Felix and the bench.
type Versions struct {
	Server *string `json:"server"` // as the server reports it, such as "nats-server 2.15.3"; null if it does not tell
	Client *string `json:"client"` // the client library, such as "github.com/nats-io/nats.go v1.56.0"; null if unknown
}
