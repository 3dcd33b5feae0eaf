package runrecord

// TopFunctions lists the functions with the most time in the server's CPU profile.
type TopFunctions struct {
	Samples   int64           `json:"samples"`   // of the whole profile
	Functions []FunctionShare `json:"functions"` // the largest first, as far as they have enough samples for a rank
}

// FunctionShare is the CPU time of a function, including the libraries and system calls that it calls.
type FunctionShare struct {
	Name  string  `json:"name"`  // work for which no function is responsible is in brackets, as "[scheduling]"
	Share float64 `json:"share"` // of the profile's CPU time
}
