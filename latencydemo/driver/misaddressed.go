package driver

// misaddressed is longer than a stamp, and is the stamp of no trial.
var misaddressed = []byte("\xff\xff\xff\xff\xff\xff\xff\xff a message that came under a wrong name")

// Misaddressed returns what a Subscription delivers, or a FinalReader finds, in place of the payload of a message that the
// server has sent under another channel, subject or topic than the one asked for. The benchmark counts it as misaddressed.
// If subscriptions share a connection and the name fits none of them, any one of them delivers it. Do not modify the result.
func Misaddressed() []byte { return misaddressed }

// Addressed returns payload if the name under which it came is the wanted one, and otherwise Misaddressed.
func Addressed[Name string | []byte](payload []byte, got Name, want string) []byte {
	if string(got) != want {
		return misaddressed
	}
	return payload
}
