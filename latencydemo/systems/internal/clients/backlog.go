package clients

import "felix/latencydemo/driver"

// PayloadWithin returns how many payload bytes fit safely into a server's output buffer of the given size. The buffer also
// holds a header with the topic for each message, and the server allocates it in blocks.
func PayloadWithin(t *driver.Trial, bufferBytes float64) int64 {
	const headerBytes, usableShare = 64, 0.75
	payload := float64(t.Case.MessageBytes())
	return int64(usableShare * bufferBytes * payload / (payload + headerBytes))
}
