// Package stamped writes and reads the bytes of a benchmark message: the [Stamp] that identifies it, and the body that a [Filler]
// makes and checks. In a [Form], the stamp stands as text. The package knows one message at a time, and package measure counts
// them. Writing, parsing and checking a message does not allocate.
package stamped
