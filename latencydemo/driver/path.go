package driver

// End says which clients a driver provides. With --sub-stream, the publishers write one stream of the user's, and the subscribers
// read another, perhaps of another system. A bridge or a service of the user's lies between. Each end then has a Trial and a Server
// of its own, with Server.StreamsNamed, and the benchmark checks that messages come through.
//
// A driver that writes and reads the streams under their given names needs no code for that. It must not demand more of an end than
// its clients do there, since the user may only have the right to write the one, and to read the other.
type End int

const (
	BothEnds End = iota // the subscribers read what the publishers write
	NearEnd             // only publishers
	FarEnd              // only subscribers, although the benchmark may connect publishers that send nothing
)
