package finding

import "slices"

// Code names a kind of finding. It is not a string, so that only a row of the table in codes.go can make one.
type Code struct{ name string }

// CodeInfo is a row of that table.
type CodeInfo struct {
	Code   Code
	Blame  Blame
	Cause  Cause // of a trial that the finding makes invalid; "" if it is only ever a warning
	Hint   string
	OnPath OnPath // 0 unless Blame is BlameServer
}

// OnPath says what becomes of a finding about a server if the trial measures a path. Nobody knows what the middle of a path
// promises, or which part has failed.
type OnPath int

const (
	OfOneEnd    OnPath = iota + 1 // it comes from the process or the answers of one server, which keeps the blame
	OfWholePath                   // it follows from what has arrived, and when, so it blames the path
	VoidOnPath                    // it holds the deliveries to the guarantee of one server, so it is left out
)

var (
	codeInfos []CodeInfo
	codeRanks = map[Code]int{} // indexes into codeInfos
)

// reason adds a row for a finding that can make a trial invalid.
func reason(name string, blame Blame, cause Cause, hint string) Code {
	c := Code{name}
	codeRanks[c] = len(codeInfos)
	codeInfos = append(codeInfos, CodeInfo{Code: c, Blame: blame, Cause: cause, Hint: hint})
	return c
}

// warning adds a row for a finding that cannot.
func warning(name string, blame Blame, hint string) Code { return reason(name, blame, "", hint) }

// serverReason is reason for a finding that blames the server.
func serverReason(name string, onPath OnPath, cause Cause, hint string) Code {
	c := reason(name, BlameServer, cause, hint)
	codeInfos[codeRanks[c]].OnPath = onPath
	return c
}

// serverWarning is warning for such a finding.
func serverWarning(name string, onPath OnPath, hint string) Code {
	return serverReason(name, onPath, "", hint)
}

// Codes returns the table of all codes.
func Codes() []CodeInfo { return slices.Clone(codeInfos) }

// Info returns the row of c. For a code of a later release it is that of CodeUnexplained.
func (c Code) Info() CodeInfo { return codeInfos[c.rank()] }

// rank is the place of c in the table. Of several findings, that with the lowest rank explains the others.
func (c Code) rank() int {
	if rank, known := codeRanks[c]; known {
		return rank
	}
	return codeRanks[CodeUnexplained]
}

func (c Code) String() string { return c.name }

func (c Code) MarshalText() ([]byte, error) { return []byte(c.name), nil }

// UnmarshalText accepts any name, so that a code of a later release survives being read and written.
func (c *Code) UnmarshalText(text []byte) error {
	c.name = string(text)
	return nil
}

// Equal is ==, for packages that compare records without access to unexported fields.
func (c Code) Equal(other Code) bool { return c == other }
