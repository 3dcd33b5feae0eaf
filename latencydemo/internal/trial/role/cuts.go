package role

// Cuts tells of the clients of one side that have lost their server. Times are those of the trial's clock.
type Cuts struct {
	Count int64 `json:"count"` // how often that has happened to a client
	Away  int   `json:"away"`  // the clients that are not connected again

	SinceFault int64 `json:"since_fault,omitempty"` // the part of Count since a planned fault was due

	// These are about the latest time in which any was away.
	LostAt     int64  `json:"lost_at"`
	BackAt     int64  `json:"back_at"`
	Error      string `json:"error"`                 // of the first of them
	RetryError string `json:"retry_error,omitempty"` // of the latest attempt to come back that has failed

	// The latest calls of Broke and TimedOut of driver.Server.
	BrokeAt    int64  `json:"broke_at,omitempty"`
	Break      string `json:"break,omitempty"`
	TimedOutAt int64  `json:"timed_out_at,omitempty"`
	Timeout    string `json:"timeout,omitempty"`
}

// WordDoubt stands for ClientSide.Doubt, with an argument of 1 or 0. It has no answer.
const WordDoubt = "doubt"

// WordFaultPassed stands for ClientSide.FaultPassed. It has no answer.
const WordFaultPassed = "fault-passed"
