package finding

// This file is the table of all findings. Records store the names, so a name never changes. The comment above a row is
// its meaning in docs/reference/findings.md. A text may begin with a label and a colon, if that is its code or stands in its row.

// Faults of the system under test. A trial that shows several has the cause of the first row: a crash explains the messages
// that went with it.
var (
	// The server did not start, or did not come back after an outage.
	CodeNoStart = serverReason("no-start", OfOneEnd, CauseNoStart, "read the server's output, and try its command by hand")
	// The kernel killed a process of the server for lack of memory.
	CodeOutOfMemory = serverReason("out-of-memory", OfOneEnd, CauseCrash, "give the server or its container more memory, or lower the load")
	// The server's process ended during the trial.
	CodeCrash = serverReason("crash", OfOneEnd, CauseCrash, "read the server's output in the record")
	// The server crashed while it was being stopped.
	CodeCrashAtEnd = serverReason("crash-at-end", OfOneEnd, CauseCrash, "read the server's output in the record")
	// The server, or a process that holds it, no longer answered or did not end.
	CodeHang = serverReason("hang", OfOneEnd, CauseHang, "look at the stacks of the server, or raise the timeout")
	// Nothing could be published, or nothing arrived, for the whole idle timeout.
	CodeStalled = serverReason("stalled", OfWholePath, CauseHang, "if the server may pause for that long, raise --idle-timeout")
	// After an outage, the messages did not flow steadily again in time.
	CodeNotRecovered = serverReason("not-recovered", OfWholePath, CauseHang, "if the recovery may take longer, raise --idle-timeout")
	// The trial left no result, and nothing shows that the bench was the cause.
	CodeNoResult = serverReason("no-result", OfOneEnd, CauseCrash, "repeat the trial with the command in the record's field rerun")
	// No message came through a path before the load. The text says at which end it was last seen.
	CodePathClosed = reason("path-closed", BlamePath, CauseUndelivered, "check that your bridge or service runs")
	// The middle of a path has wrapped or changed a message. The run ends at the first one.
	CodePathChanged = reason("path-changed", BlamePath, CauseCorrupt, "if your service changes messages, give --payload-file a sample with {stamp} in a value that it passes on")
	// Messages arrived with a changed payload.
	CodeCorrupt = serverReason("corrupt", OfWholePath, CauseCorrupt, "check whether the server or a proxy changes payloads")
	// The subscribers got misaddressed messages, which belong to another run or stream, or came under a wrong name.
	CodeForeign = serverReason("foreign", OfWholePath, CauseCorrupt, "check the routing, and that nobody else publishes to the stream")
	// Messages arrived twice, although the guarantee rules that out.
	CodeDoubled = serverReason("doubled", VoidOnPath, CauseDoubled, "the record's field subscribers lists the messages")
	// Messages arrived late or twice. There were too many gaps to tell which.
	CodeLateOrDoubled = serverReason("late-or-doubled", OfWholePath, CauseDoubled, "lower the load until there are fewer gaps")
	// Messages broke the order that the guarantee promises.
	CodeReordered = serverReason("reordered", VoidOnPath, CauseReordered, "the record's field subscribers lists the messages")
	// The server answered publishes with a negative ack.
	CodeRefused = serverReason("refused", OfOneEnd, CauseRefused, "lower the load, or allow refusals with --overload")
	// In a long run, clients lost their connections or no message got through. The cause may also lie on the way to the server.
	CodeOutage = serverReason("outage", OfWholePath, CauseCutOff, "look for that time in the logs of the server, and of any proxy before it")
	// A publisher ended with an error, so publishing failed.
	CodePublishFailed = serverReason("publish-failed", OfOneEnd, CauseCutOff, "look for the client in the server's log")
	// The publishers gave up waiting for acks.
	CodeUnconfirmed = serverReason("unconfirmed", OfOneEnd, CauseCutOff, "look for the client in the server's log")
	// A subscriber came back from being offline, and the server no longer had its persistent session.
	CodeSessionForgotten = serverReason("session-forgotten", OfOneEnd, CauseLost, "check that the server keeps sessions, and for how long")
	// A subscription ended before the trial did.
	CodeSubscriberEnded = serverReason("subscriber-ended", OfOneEnd, CauseCutOff, "check the server's limits for slow readers")
	// Idle connections ended before the trial did.
	CodeIdleDropped = serverReason("idle-dropped", OfOneEnd, CauseCutOff, "check the server's timeouts and limits for connections")
	// Clients of the crowd were refused, cut off or left without an answer.
	CodeClientFailed = serverReason("client-failed", OfOneEnd, CauseCutOff, "check the server's limits for connections and subscriptions")
	// The subscribers fell so far behind that the bench stopped waiting for them.
	CodeDrainTooSlow = serverReason("drain-too-slow", OfWholePath, CauseBehind, "lower the load, or use --load saturate")
	// Messages still moved, but so slowly that the publishers did not finish within the time limit of a phase.
	CodeOutOfTime = serverReason("out-of-time", OfWholePath, CauseBehind, "make the run smaller, or raise --idle-timeout, with which the limits grow")
	// Messages were lost, although the guarantee or the settings rule that out.
	CodeLost = serverReason("lost", VoidOnPath, CauseLost, "the record's field subscribers lists the messages")
	// The missing messages do not match the drops that the server has counted.
	CodeUnaccounted = serverReason("unaccounted", VoidOnPath, CauseLost, "the record's field subscribers lists the messages")
	// The final read did not find messages that the server had taken, or the server came back without messages that it had delivered.
	CodeNotStored = serverReason("not-stored", OfOneEnd, CauseLost, "check what the server promises with an ack")
	// Messages were lost before the outage began.
	CodeLostBeforeFault = serverReason("lost-before-fault", VoidOnPath, CauseLost, "run the case without --fault first")
	// Subscribers missed messages before the outage began. It is not shown that the server has lost them.
	CodeSkippedBeforeFault = serverReason("skipped-before-fault", VoidOnPath, CauseUndelivered, "run the case without --fault first")
	// Messages did not come through a path. Where an end stores messages, the text says how many of them it holds.
	CodePathMissing = reason("path-missing", BlamePath, CauseUndelivered, "if the path may pause for that long, raise --idle-timeout")
	// Messages are stored in the server, but did not reach a subscriber.
	CodeNotDelivered = serverReason("not-delivered", VoidOnPath, CauseUndelivered, "if the server may pause for that long, raise --idle-timeout")
	// Deliveries are missing, and the final read could not look for them in the server.
	CodeNotVerified = serverReason("not-verified", VoidOnPath, CauseUndelivered, "let the user of the bench read the stream")
	// Not one measured message got through.
	CodeNothingArrived = serverReason("nothing-arrived", OfWholePath, CauseUndelivered, "try the server with --check")
	// Clients of the churn did not get their message in time.
	CodeChurnUndelivered = serverReason("churn-undelivered", OfOneEnd, CauseUndelivered, "if the server may take that long, raise --idle-timeout")
	// Clients of the crowd could not start, because too many earlier ones were still under way.
	CodeCrowdBehind = serverReason("crowd-behind", OfOneEnd, CauseBehind, "lower --churn or --connect-rate")
	// Full queues blocked the publishers, so that they fell further and further behind their schedule.
	CodeRateNotAchieved = serverReason("rate-not-achieved", OfOneEnd, CauseBehind, "lower --rate, or allow it with --overload")
	// The deliveries fell further and further behind, so the latencies depend on the length of the run.
	CodeRateNotSustained = serverReason("rate-not-sustained", OfWholePath, CauseBehind, "lower --rate, or allow it with --overload")
	// So much of the run waited in buffers that its rate is not one that the system can keep up.
	CodeBufferAbsorbed = serverReason("buffer-absorbed", OfWholePath, CauseBehind, "make the run longer, or use --load saturate")
	// The subscribers were too far behind even before they paused.
	CodeBacklogTooSmall = serverReason("backlog-too-small", OfOneEnd, CauseBehind, "lower --rate, or raise --backlog")
	// The server did not take the whole backlog in time.
	CodeBacklogNotStored = serverReason("backlog-not-stored", OfOneEnd, CauseBehind, "lower --rate or --backlog")
	// The subscribers did not catch up after their pause.
	CodeBacklogNotDrained = serverReason("backlog-not-drained", OfOneEnd, CauseBehind, "lower --rate")
	// The system was late from the start of the ramp, so no capacity was found.
	CodeRampLate = serverReason("ramp-late", OfWholePath, CauseBehind, "begin the ramp with a lower --rate")
	// Messages were delivered that had been refused or were never sent.
	CodeUnexpected = serverReason("unexpected", OfWholePath, CauseUnexpected, "check whether the server delivers what it has refused")
	// The record is not valid for a reason that this release does not know.
	CodeUnexplained = serverReason("unexplained", OfOneEnd, CauseUnexplained, "the record is of another release: measure again with this one")
)

// Reasons that say nothing about the system under test.
var (
	// The user stopped the trial, for example with Ctrl-C. A run that is still going on or was killed is `unfinished`.
	CodeInterrupted = reason("interrupted", BlameCase, CauseInterrupted, "run it again, or resume the session")
	// During the run, a server in use evicted keys, dropped messages of others, or was full. The load may be the cause. Or somebody else subscribed whose buffer the bench cannot watch.
	CodeHarmed = reason("harmed", BlameCase, CauseUnsuitableCase, "tell those who use the server, and measure a copy of it")
	// The server or this machine had too little room. The bench refused or stopped the load or, in a warning, held it back for a moment.
	CodeNoRoom = reason("no-room", BlameCase, CauseUnsuitableCase, "make the load smaller, or measure a server with more room")
	// The user's server refused this case, such as the size of its messages, while it took another case of the session.
	CodeCaseRefused = reason("case-refused", BlameCase, CauseUnsuitableCase, "leave the case out, or raise the server's limit")
	// Somebody else published to a stream that the user has named on a server in use. The bench refused or stopped the load.
	CodeOthersPublish = reason("others-publish", BlameCase, CauseUnsuitableCase, "leave out --stream")
	// A signal from another program ended the trial.
	CodeSignalled = reason("signalled", BlameMachine, CauseInterrupted, "find out which program sends the signal")
	// A process of the bench died, or could no longer be reached.
	CodeBenchProcessLost = reason("bench-process-lost", BlameBench, CauseBenchFailed, "check the memory and the limits of the bench's machines")
	// A process did not run for a long time, as when it is stopped or the machine sleeps.
	CodeSuspended = reason("suspended", BlameMachine, CauseSuspended, "run it again on a machine that does not pause")
	// A server that the bench has not started could not be reached or used. The network may be the reason as well as the server.
	CodeNotReached = reason("not-reached", BlameMachine, CauseNotReached, "check the server and the way to it with latencydemo --check")
	// Taking turns with another trial has distorted the rate.
	CodeUnfairSlices = reason("unfair-slices", BlameBench, CauseUnfairSlices, "no flag is needed: if it recurs, the session goes on without time slices")
	// The bench published too slowly or too late, although no queue was full.
	CodeGeneratorBound = reason("generator-bound", BlameBench, CauseLateGenerator, "lower --rate, or give the bench more CPUs")
	// The bench started clients of the crowd too late.
	CodeCrowdLate = reason("crowd-late", BlameBench, CauseLateGenerator, "lower --churn or --connect-rate, or give the bench more CPUs")
	// The bench has too few open files or source ports for the crowd.
	CodeCrowdLimit = reason("crowd-limit", BlameBench, CauseBenchFailed, "raise ulimit -n or net.ipv4.ip_local_port_range, or use fewer clients")
	// Messages of a ramp were late at a rate that the system later exceeded. Other programs on a busy machine may have delayed them.
	CodeBusyMachine = reason("busy-machine", BlameMachine, CauseLateGenerator, "run it again on a quiet machine")
	// The server was back after an outage, but the clients of the bench kept giving up on it.
	CodeTimeoutTooShort = reason("timeout-too-short", BlameBench, CauseBenchFailed, "raise the setting that the text names")
	// The run has no subscribers, and the final read could not look for the messages.
	CodeNotChecked = reason("not-checked", BlameBench, CauseUnchecked, "let the user of the bench read the stream")
	// A process was not ready in time, and a busy machine may be the reason.
	CodeSlowStart = reason("slow-start", BlameBench, CauseBenchFailed, "run it again on a quiet machine")
	// The bench itself ran into an error.
	CodeBenchFailed = reason("bench-failed", BlameBench, CauseBenchFailed, "run it again, and report it if it recurs")
	// The trial ended early, so it is unknown how many messages were published.
	CodeCutShort = reason("cut-short", BlameBench, CauseBenchFailed, "another finding says what has ended the trial")
	// One of the stages is missing in all traced deliveries.
	CodeTraceMissing = reason("trace-missing", BlameBench, CauseBenchFailed, "check that the broker reports every stage")
	// The command that should cause the outage failed.
	CodeFaultCommand = reason("fault-command", BlameCase, CauseUnsuitableCase, "try the command of --fault by hand")
	// The command that should prepare the server failed.
	CodeSetupCommand = reason("setup-command", BlameCase, CauseUnsuitableCase, "try the command of --setup by hand")
	// The server reported another value than `--system-set` gives, so the run was refused.
	CodeSettingNotApplied = reason("setting-not-applied", BlameCase, CauseUnsuitableCase, "set the value on the server itself, or leave it out")
	// A subscriber was offline for longer than the server had said that it keeps a session.
	CodeSessionExpired = reason("session-expired", BlameCase, CauseUnsuitableCase, "lower --backlog, or let the server keep sessions for longer")
	// Our subscribers take too long for each message to keep up with the load. That says nothing against the server.
	CodeSubscribersBusy = reason("subscribers-busy", BlameCase, CauseUnsuitableCase, "lower --rate or the time of --slow, or raise --group-size")
	// The run is too small, compared with the buffers on the path, to measure a throughput.
	CodeUndersized = reason("undersized", BlameCase, CauseUndersized, "raise total or duration, or leave both out")
	// The system followed the ramp to its end, so no capacity was found.
	CodeRampTooShort = reason("ramp-too-short", BlameCase, CauseUnsuitableCase, "give the ramp more time, or begin it with a higher --rate")
)

// Warnings about the system under test.
var (
	// The text holds the last lines that the server printed.
	CodeServerOutput = serverWarning("server-output", OfOneEnd, "look for the cause of the crash in these lines")
	// A process of the server still runs after the trial.
	CodeLeftRunning = serverWarning("left-running", OfOneEnd, "end it, and let the command run the server in the foreground, as this user, until SIGTERM")
	// The server ended with an error when it was asked to stop.
	CodeUncleanExit = serverWarning("unclean-exit", OfOneEnd, "let the server exit with 0 at SIGTERM")
	// The server did not end at SIGTERM, and was killed.
	CodeNeededKill = serverWarning("needed-kill", OfOneEnd, "let the server, and all that its command starts, end at SIGTERM")
	// A server that is kept between trials could not be warmed up.
	CodeColdServer = serverWarning("cold-server", OfOneEnd, "run the case alone to see why its warm-up fails")
	// Messages were lost, and the latencies cover only those that arrived.
	CodeSurvivorsOnly = serverWarning("survivors-only", OfWholePath, "compare latencies only at equal losses")
	// The bench stopped waiting for missing messages, because none had arrived for the whole idle timeout.
	CodeStoppedWaiting = serverWarning("stopped-waiting", OfWholePath, "if the server may pause for that long, raise --idle-timeout")
	// Messages of the warm-up arrived during the measurement.
	CodeLateWarmup = serverWarning("late-warmup", OfWholePath, "raise --idle-timeout, so that the warm-up can drain")
	// The run had a long drain: the last delivery came long after the last publish, and no stall explains that.
	CodeLongDrain = serverWarning("long-drain", OfWholePath, "make the run longer")
	// In a closed loop the acks outran the deliveries, so the subscribers fell behind and the messages did not travel alone.
	CodeAcksAhead = serverWarning("acks-ahead", OfOneEnd, "use a --rate that the subscribers can follow")
	// The rate changed much during the run, and filling or draining buffers do not explain that, so its mean says little.
	CodeUnsteadyFlow = serverWarning("unsteady-flow", OfWholePath, "look at the time line of --report")
)

// Warnings about the bench.
var (
	// A timeout of the bench's client may have decided how long an outage seemed to last.
	CodeClientTimeout = warning("client-timeout", BlameBench, "shorten the setting that the text names")
	// The clients of the bench stopped waiting for a silent server.
	CodeTimeoutExpired = warning("timeout-expired", BlameBench, "to let the clients sit out a pause, raise the setting that the text names")
	// The window of the bench's clients may have set the rate. The system may carry more.
	CodeWindowLimited = warning("window-limited", BlameBench, "raise the setting that the text names")
	// The lead of the saturating load has set the rate. The system may carry more.
	CodeLeadBound = warning("lead-bound", BlameBench, "raise --lead")
	// Delays of the bench itself could explain much of a percentile.
	CodeOwnDelays = warning("own-delays", BlameBench, "give the clients CPUs of their own with --cpus, or another machine")
	// So many source ports were in use that the kernel had to search for each new one. The times of the crowd include that search.
	CodePortSearch = warning("port-search", BlameBench, "widen net.ipv4.ip_local_port_range, or use fewer clients")
	// The emulated network could not keep up, and added delays or losses of its own.
	CodeSlowLink = warning("slow-link", BlameBench, "lower the load, or give the link a CPU of its own")
	// The bench could not observe something. The text says what.
	CodeUnobserved = warning("unobserved", BlameBench, "do not take a figure that is missing for 0")
	// Lost messages were already late when the outage began. The bench cannot tell whether the outage has lost them.
	CodeLateBeforeFault = warning("late-before-fault", BlameBench, "run the case without --fault first, or let the fault begin later")
	// The CPU time or the memory of the server could not be read.
	CodeUsageUnknown = warning("usage-unknown", BlameBench, "run the bench on the machine of the server, as its user")
	// A profile of the server was asked for, but could not be taken.
	CodeServerUnprofiled = warning("server-unprofiled", BlameBench, "give the server a pprof endpoint, or install perf")
	// The traced deliveries may not represent all deliveries.
	CodeStages = warning("stages", BlameBench, "read the stages with care, or change --trace-every")
	// There are too many ranges of missing or wrong messages to list them all.
	CodeRangesLeftOut = warning("ranges-left-out", BlameBench, "rely on the counts, which are complete")
	// Closing the clients, or deleting what the run had created, failed.
	CodeCleanUp = warning("clean-up", BlameBench, "check whether the run has left something on the server")
	// The bench cannot tell whether its load harms the data of others, which refuses a run without `--allow-unchecked`. The text says what is open, and why.
	CodeNotRuledOut = warning("not-ruled-out", BlameBench, "check that yourself, or let the bench ask the server")
	// The server does not tell how much memory or disk is free, so the load was admitted only because it is small.
	CodeSmallLoad = warning("small-load", BlameBench, "for a larger load, run the bench on the server's machine and as its user")
	// Something stays on the server, because others may need it or it cannot be shown to be the run's own.
	CodeSpared = warning("spared", BlameBench, "delete it yourself if nobody needs it")
	// The driver cannot pause its subscriptions, so what they prefetch counts as backlog.
	CodePrefetched = warning("prefetched", BlameBench, "make --backlog much larger than what the clients prefetch")
	// The identity of the build is incomplete or in doubt.
	CodeBuild = warning("build", BlameBench, "build with scripts/build")
	// The binary does not tell from which commit it was built.
	CodeBuildUnknown = warning("build-unknown", BlameBench, "build with scripts/build")
)

// Warnings about the machine and the network.
var (
	// Other programs or virtual machines used much of the CPU time.
	CodeNoise = warning("noise", BlameMachine, "stop the other programs")
	// Other programs or virtual machines used much of the CPU time of another machine of the trial.
	CodeRemoteNoise = warning("remote-noise", BlameMachine, "stop the other programs on that machine")
	// The load from other programs could not be measured.
	CodeNoiseUnknown = warning("noise-unknown", BlameMachine, "make sure that nothing else runs")
	// The kernel stopped threads of the trial, because their cgroup had used up its CPU quota.
	CodeThrottled = warning("throttled", BlameMachine, "raise the limit of the cgroup, or use a cpuset")
	// A whole process did not run for a moment.
	CodePauses = warning("pauses", BlameMachine, "run it again on a quiet machine")
	// Idle processors could not be kept awake, so latencies can include their wake-up time.
	CodeMayHalt = warning("may-halt", BlameMachine, "compare only with runs whose processors could halt too")
	// A machine of the job has too few CPUs for its processes.
	CodeFewCPUs = warning("few-cpus", BlameMachine, "give each task of the job more CPUs")
	// The clock has drifted, or the clocks of several machines could not be compared well enough.
	CodeClock = warning("clock", BlameMachine, "run publishers and subscribers on one machine with a steady clock")
	// The kernel granted smaller socket buffers than were asked for.
	CodeSocketBuffer = warning("socket-buffer", BlameMachine, "raise the kernel's limits for socket buffers")
	// A socket setting has no effect on this system.
	CodeSocketSetting = warning("socket-setting", BlameMachine, "leave the setting out")
	// A connection lost its path, or the kernel did not send all of its packets.
	CodeNetwork = warning("network", BlameMachine, "check the path between the clients and the server")
)

// Warnings about the case.
var (
	// A setting of the server bears on the result. The text names it.
	CodeServerSetting = warning("server-setting", BlameCase, "check that the server is set up as you mean it to be")
	// The kernel stopped the server, because its container or cgroup had used up its CPU quota.
	CodeServerThrottled = warning("server-throttled", BlameCase, "raise the quota, such as --cpus of docker run, or use a cpuset")
	// The clients reached a container through a proxy of its engine, which adds to every latency and uses CPU time.
	CodeContainerProxy = warning("container-proxy", BlameCase, "run the container with --network host")
	// Latencies over TCP gather near 40 ms, as they do when Nagle's algorithm waits for a delayed ACK.
	CodeNagle = warning("nagle", BlameCase, "turn on TCP_NODELAY in the server, and in any proxy in front of it")
	// Subscriptions missed a message after the server had confirmed them, as on clusters and hosted services. The bench repeated it.
	CodeLateSubscription = warning("late-subscription", BlameCase, "expect a new subscriber of this server to miss its first messages")
	// The run should be lossless, but the settings of the broker let a queue drop messages.
	CodeMayDrop = warning("may-drop", BlameCase, "make every queue of the broker block")
	// A token or a client certificate expires before the run is likely to end.
	CodeLoginExpires = warning("login-expires", BlameCase, "get credentials that outlast the run")
	// A flag has no effect, or not the one that you may expect.
	CodeNoEffect = warning("no-effect", BlameCase, "change the flag that the text names, or leave it out")
	// A window of the case is too small for the round trip, and will hold the rate down.
	CodeSmallWindow = warning("small-window", BlameCase, "raise the setting that the text names")
	// The process that holds both bench and broker was late, so the delay may be of either.
	CodeSharedDelays = warning("shared-delays", BlameCase, "use --topology processes, which tells bench and broker apart")
	// The stamp of the bench covers the first bytes of a payload file that is text, or goes to a stream that your own consumers may read.
	CodeStamped = warning("stamped", BlameCase, "write {stamp} into a text value of the file")
	// The run was made worse on purpose.
	CodeCanary = warning("canary", BlameCase, "use the run only to try a gate")
	// The run ended at its limit of deliveries or of time, before it was large enough.
	CodeCapped = warning("capped", BlameCase, "leave out --total, --duration and --max-deliveries, or use --rate max")
	// The run is too short for one of its figures. It may have no rates at all.
	CodeTooShort = warning("too-short", BlameCase, "make the run larger")
	// The warm-up ended before the system had settled.
	CodeShortWarmup = warning("short-warmup", BlameCase, "raise --warmup")
	// The latency was still falling during the measurement, so it is not that of a warm server.
	CodeStillFalling = warning("still-falling", BlameCase, "run it again, or raise --warmup")
	// The warning is from a record of an older release, whose load could push out old messages of yours that had been acknowledged.
	CodeRetention = warning("retention", BlameCase, "the record is of an older release: read the text")
	// The warning is from a record that was written before findings had codes.
	CodeOldWarning = warning("old-warning", BlameCase, "the record is of an older release: read the text")
)

// IsBadSetup reports whether c says that the server could not be set up as the user has asked. That ends a session.
func (c Code) IsBadSetup() bool { return c == CodeSetupCommand || c == CodeSettingNotApplied }
