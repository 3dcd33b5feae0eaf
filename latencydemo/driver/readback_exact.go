package driver

// ExactReader is a FinalReader of which one call passes each message to Found as often as the server holds it, and those of one
// partition in their order. The benchmark then also counts the messages that the server holds twice, or out of order.
type ExactReader interface {
	FinalReader
	// ReadsExactly only states that. It is never called.
	ReadsExactly()
}
