package faults

// Tables lists every tested fault, in the order of docs/reliability.md. Each row gives the fault, the behaviour that a
// user observes, and the package and name of the test that demonstrates it. A "run" is one execution of the benchmark,
// and a "role" is one of its participants, such as the broker or the publishers.
//
// After editing a row, regenerate the documentation:
//
//	go test ./internal/faults -run TestPage -rewrite
var Tables = []Table{
	{"The network", []Fault{
		{"1 % of the datagrams get lost", "The run is complete: QUIC sends them again.", "latencydemo/internal/trial", "TestNetworkFaults"},
		{"5 % of the datagrams get lost", "The run is complete.", "latencydemo/internal/trial", "TestNetworkFaults"},
		{"datagrams get lost in bursts of 10", "The run is complete.", "latencydemo/internal/trial", "TestNetworkFaults"},
		{"datagrams overtake each other", "The run is complete, and the messages keep their order.", "latencydemo/internal/trial", "TestNetworkFaults"},
		{"datagrams arrive twice", "The run is complete, and each message arrives once.", "latencydemo/internal/trial", "TestNetworkFaults"},
		{"a round trip takes 40 ms, give or take 10", "The run is complete.", "latencydemo/internal/trial", "TestNetworkFaults"},
		{"the path carries at most 4 MB/s and queues 16 KiB", "The run is complete.", "latencydemo/internal/trial", "TestNetworkFaults"},
		{"large datagrams stop arriving", "The connection ends after 10 s without progress. The run is INVALID and names the missing messages. A warning names the settings that help.",
			"latencydemo/internal/trial", "TestNetworkFaults"},
		{"nothing arrives for 3 s", "The run is complete.", "latencydemo/internal/trial", "TestNetworkFaults"},
		{"nothing arrives any more", "The run ends after `--idle-timeout`. It is INVALID and names the missing messages. A warning names the silent connections.",
			"latencydemo/internal/trial", "TestNetworkFaults"},
		{"the clients' ports change", "The run is complete. Subscribers get nothing until their next ping, which `keep_alive_ms` sets.", "latencydemo/internal/trial", "TestNetworkFaults"},
	}},
	{"The processes of a run", []Fault{
		{"the process of a role gets SIGTERM", "The run drains and is INVALID. The reason names the role and the signal.", "latencydemo/internal/trial", "TestProcessFaults"},
		{"the process of a role is killed", "The run ends at once and is INVALID. The reason names the role.", "latencydemo/internal/trial", "TestProcessFaults"},
		{"the process of a role is stopped for good", "The run ends after `--idle-timeout` and is INVALID. The reason names the role.", "latencydemo/internal/trial", "TestProcessFaults"},
		{"a process stands still for half a second or more, as after Ctrl-Z", "The run is INVALID: `suspended`, with the process and the length of the gap.", "latencydemo/internal/trial", "TestSuspendedProcessIsNamed"},
	}},
	{"Several machines", []Fault{
		{"a machine of a trial on several is lost", "The run ends at once and is INVALID. The reason names the machine and its roles. No process is left on the others.", "latencydemo", "TestClusterFaults"},
		{"a machine of a trial on several does not come", "The run ends after `--join-timeout` and is INVALID. The reason names the rank and its roles.", "latencydemo", "TestClusterFaults"},
		{"the first machine of a trial on several is lost", "The others end at once with exit code 1, or after 10 s if the network is silent. There is no record.", "latencydemo", "TestClusterFaults"},
	}},
	{"Disks, descriptors and credentials", []Fault{
		{"the disk is full when the record is written", "The summary is printed. An error names the file. Exit code 1.", "latencydemo", "TestFullDisk"},
		{"there is room for the record, and not for the files beside it", "The record is kept and names the files that were written. Exit code 1.", "latencydemo", "TestFullDisk"},
		{"the disk fills while `matrix` runs a grid", "The session stops before the next trial. The records are safe, and `--resume` goes on.", "matrix", "TestFullDisk"},
		{"the broker has no descriptors left in mid-run", "The run is complete: the broker opened all that it needs before.", "latencydemo/internal/trial", "TestDescriptorsRunOut"},
		{"a subscriber has no descriptors left in mid-run", "The run is complete.", "latencydemo/internal/trial", "TestDescriptorsRunOut"},
		{"a publisher has no descriptors left in mid-run", "The run is complete.", "latencydemo/internal/trial", "TestDescriptorsRunOut"},
		{"the token has expired when a run begins", "Exit code 2. The error says when it expired, and a hint says where to get a new one.", "latencydemo/internal/trial", "TestExpiredCredentials"},
		{"the certificate has expired when a run begins", "Exit code 2. The error says so, and a hint says where to get a new one.", "latencydemo/internal/trial", "TestExpiredCredentials"},
		{"a token expires while it is in use", "Its QUIC streams go on. New ones are refused, and the error says when the token expired.", "broker/brokertest", "TestExpiryWhileConnected"},
		{"the certificate expires while connections are in use", "They go on. New ones are refused, and the error says why.", "broker/brokertest", "TestExpiryWhileConnected"},
	}},
	{"Clients that harm others", []Fault{
		{"a tenant's subscriptions are never read", "Other tenants get all of their messages. The tenant that does not read loses its own.", "broker/brokertest", "TestIdleSubscriptionsOfAnotherTenant"},
		{"a tenant's publishes wait for a subscriber that does not read", "Other tenants publish on.", "broker/brokertest", "TestWaitingPublishesOfAnotherTenant"},
		{"a tenant fills the replay rings", "Other tenants keep their share of the replay.", "broker/brokertest", "TestReplayBesideAnotherTenant"},
		{"subscriptions from the earliest message on are never read", "They count in `subscriber_queue_max_bytes_total`. Later ones of the tenant begin at a later message.", "broker/brokertest", "TestReplaysThatNobodyReads"},
		{"a client announces large frames and sends nothing", "The broker holds what has arrived. The frame's QUIC stream ends after 20 s without a byte (`frame_timeout_ms`).", "broker/brokertest", "TestFramesThatStandStill"},
		{"many clients hold half-sent frames", "The connection that holds most is closed when `unfinished_max_bytes` is reached.", "broker/brokertest", "TestUnfinishedBudget"},
		{"a client fills streams and resets them before they are read", "Its connection is closed when they hold more than `conn_recv_window`.", "broker/brokertest", "TestAbandonedStreams"},
		{"one address opens too many connections", "New ones from there are refused, and the error names the limit.", "broker/brokertest", "TestConnectionsPerAddress"},
		{"a client connects and does not authenticate", "Its connection is closed after `auth_timeout_ms`.", "broker/brokertest", "TestConnectionsMustAuthenticate"},
		{"one address fails to authenticate again and again", "It is refused for a while. The log counts the failures in one line.", "broker/brokertest", "TestFailedAuthentications"},
		{"handshakes come from forged addresses", "They hold no memory: the broker answers with QUIC Retry above a rate.", "internal/transport", "TestForgedAddressesHoldNothing"},
	}},
	{"Losses", []Fault{
		{"a subscriber is too slow, and the policy is to drop", "The run is valid. Each lost message is counted at the checkpoint that dropped it.", "latencydemo/internal/trial", "TestProductionDropsAreNamed"},
		{"a message vanishes, and no counter knows of it", "The run is INVALID and names the message.", "latencydemo/internal/trial", "TestLostFrameIsNamed"},
	}},
}
