// Package redial connects the clients of any driver again after an outage.
//
// A driver opens its publishers or subscribers as one set. A client that fails leaves its set for a newer one, which is
// opened on the first node that answers. The others stay where they are, and a set is closed when its last client has
// left. A client library that reconnects by itself never fails, and so stays in the first set.
//
// A client whose connection has only fallen silent does not fail by itself for minutes. A Scout makes it, if that is shown to be dead.
//
// Nothing is published twice: a message without an answer counts as failed, and may or may not arrive.
package redial
