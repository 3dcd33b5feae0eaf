package driver

import "felix/latencydemo/internal/measure/stamped"

// Misaddressed returns what a Subscription delivers, or a FinalReader finds, in place of the payload of a message that the
// server has sent under another channel, subject or topic than the one asked for. The benchmark counts it as misaddressed.
// If subscriptions share a connection and the name fits none of them, any one of them delivers it. Do not modify the result.
func Misaddressed() []byte { return stamped.Misaddressed }

// Addressed returns payload if the name under which it came is the wanted one, and otherwise Misaddressed.
func Addressed[Name string | []byte](payload []byte, got Name, want string) []byte {
	if string(got) != want {
		return stamped.Misaddressed
	}
	return payload
}
