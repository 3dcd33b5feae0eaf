package driver

// Adjuster is an optional interface for a Driver whose clients cannot use every value that is valid for the system, for example
// because their library has a maximum.
type Adjuster interface {
	// Adjust returns, by name, the values that the clients use in place of those in t.Set. They replace those before Promise
	// is called, and go into the record. It leaves an invalid value for Promise to refuse.
	Adjust(t *Trial) map[string]string
}
