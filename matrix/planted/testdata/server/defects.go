package main

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"
)

// What the server is like in every start.
var (
	cost   = flag.Duration("cost", 0, "time for which each message keeps a CPU busy; 341us carries 12 MB/s in messages of 4 KiB")
	master = flag.Bool("master", false, "serve from a worker process, and only wait for it")
	every  = flag.Int64("every", 1, "have the defects in every Nth start only; needs --starts")
	starts = flag.String("starts", "", "`file` that counts the starts, one byte for each; it must outlive {dir}")
)

// The defects.
var (
	fault  = flag.String("fault", "", "one of "+strings.Join(faults, ", "))
	in     = flag.String("in", "", "warmup or measurement: only the messages of this phase have the fault (default: both)")
	on     = flag.String("on", "", "requests or replies: with the bench's --reply, only these messages have the fault (default: both)")
	share  = flag.Int("share", 5, "percentage of the messages that are lost, doubled, corrupt, refused or misaddressed")
	slower = flag.Float64("slower", 1, "multiply --cost by this, as 1.02 or 16")
	drain  = flag.Float64("drain", 0, "messages pass a write-behind buffer of 1 MB that drains so many MB/s, without CPU")
	sleep  = flag.Duration("sleep", 0, "time for which each publish sleeps")
	hold   = flag.Int("hold", 0, "MB of memory to hold")
	stalls = flag.String("stalls", "", "`file` to which the start of each stall and spin is added, in Unix nanoseconds")
	leak   = flag.Int("leak", 0, "kB that each subscriber that disconnects leaves behind")
)

var faults = []string{
	"lose", "double", "corrupt", "refuse", "misaddress", // --share of the messages
	"wrong-client",         // --share of the replies go to another publisher, under its own channel
	"reorder",              // one message in faultPeriod
	"lose-first",           // the first lostAtFirst messages after the start or a subscription
	"late-ack",             // by ackDelay; the delivery is on time
	"forget", "unreadable", // with --store: stores nothing; and does not answer the final read either
	"sanitizer", "exit-1", "ignore-sigterm", // at SIGTERM
	"crash", "hang", // at message faultAt
	"no-start", "crash-after-last", "crash-at-shutdown",
	"stall", // for 100 ms in each second
	"spin",  // for spinTime at each SIGUSR1
}

const (
	faultPeriod = 20
	faultAt     = 100
	lostAtFirst = 10
	ackDelay    = 80 * time.Millisecond
	spinTime    = 300 * time.Millisecond
	bufferBytes = 1e6
	workerEnv   = "PLANTED_WORKER"
)

// The byte at phaseOffset of a message of the bench tells its phase.
const phaseOffset = 8

var phases = map[string]byte{"warmup": 1, "measurement": 2}

const sanitizerReport = `==1==ERROR: LeakSanitizer: detected memory leaks

SUMMARY: AddressSanitizer: 64 byte(s) leaked in 1 allocation(s).`

// mu guards these.
var (
	messages, sinceSubscription int // those that can have the fault

	leaked    [][]byte
	held      []byte    // the memory of --hold
	overtaken []byte    // the message that waits for the next one
	drainedAt time.Time // when the write-behind buffer will be empty
)

// plant sets up the defects of this start. In a master it does not return.
func plant() {
	switch {
	case *fault != "" && !slices.Contains(faults, *fault):
		log.Fatalf("--fault %s: want one of %s", *fault, strings.Join(faults, ", "))
	case *in != "" && phases[*in] == 0:
		log.Fatalf("--in %s: want warmup or measurement", *in)
	case *on != "" && *on != "requests" && *on != "replies":
		log.Fatalf("--on %s: want requests or replies", *on)
	case *share < 1 || *share > 100:
		log.Fatal("--share needs a number from 1 to 100")
	case *every < 1 || *every > 1 && *starts == "":
		log.Fatal("--every needs a number from 1 on, and --starts")
	case *slower != 1 && *cost == 0:
		log.Fatal("--slower needs --cost")
	case *master && os.Getenv(workerEnv) == "":
		superviseWorker()
	case *master:
		go func() { // a worker ends with its master, however that ends
			_, _ = io.Copy(io.Discard, os.Stdin)
			os.Exit(0)
		}()
	}
	if *starts != "" && countStart()%*every != 0 {
		*fault, *slower, *drain, *hold = "", 1, 0, 0
	}
	held = slices.Repeat([]byte{1}, *hold*1e6)
	plantLastingMistake()
	switch *fault {
	case "no-start":
		log.Fatal("planted: cannot start")
	case "crash-at-shutdown":
		atSIGTERM(func() { panic("planted: crash at shutdown") })
	case "sanitizer":
		atSIGTERM(func() { log.Fatal("planted:\n", sanitizerReport) })
	case "exit-1":
		atSIGTERM(func() { log.Fatal("planted: cannot write its state") })
	case "ignore-sigterm":
		signal.Ignore(syscall.SIGTERM)
	case "stall":
		go func() {
			for range time.Tick(time.Second) {
				holdLock(func() { time.Sleep(100 * time.Millisecond) })
			}
		}()
	case "spin":
		asked := make(chan os.Signal, 1)
		signal.Notify(asked, syscall.SIGUSR1)
		go func() {
			for range asked {
				holdLock(func() { busyUntil(time.Now().Add(spinTime)) })
			}
		}()
	}
}

// holdLock holds up all clients while it does something.
func holdLock(do func()) {
	mu.Lock()
	began := time.Now()
	do()
	mu.Unlock()
	if *stalls == "" {
		return
	}
	f, err := os.OpenFile(*stalls, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err == nil {
		_, err = fmt.Fprintln(f, began.UnixNano())
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		log.Fatal(err)
	}
}

func atSIGTERM(do func()) {
	terminated := make(chan os.Signal, 1)
	signal.Notify(terminated, syscall.SIGTERM)
	go func() {
		<-terminated
		do()
	}()
}

// superviseWorker runs this program again, and exits as it does. At SIGTERM it closes the worker's input.
func superviseWorker() {
	terminated := make(chan os.Signal, 1)
	signal.Notify(terminated, syscall.SIGTERM)
	worker := exec.Command(os.Args[0], os.Args[1:]...)
	worker.Env, worker.Stderr = append(os.Environ(), workerEnv+"=1"), os.Stderr
	input, err := worker.StdinPipe()
	if err != nil {
		log.Fatal(err)
	}
	go func() {
		<-terminated
		_ = input.Close() // it is closed already if the worker has ended
	}()
	err = worker.Run()
	if state := worker.ProcessState; err != nil && (state == nil || state.Sys().(syscall.WaitStatus).Signal() != syscall.SIGTERM) {
		log.Fatal("worker: ", err)
	}
	os.Exit(0)
}

// countStart returns the number of this start, from 1 on.
func countStart() int64 {
	f, err := os.OpenFile(*starts, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		log.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteString("."); err != nil {
		log.Fatal(err)
	}
	n, err := f.Seek(0, io.SeekCurrent)
	if err != nil {
		log.Fatal(err)
	}
	return n
}

// publishBadly publishes a message with the defects of this start, and reports whether it has accepted it.
func publishBadly(channel, payload []byte) bool {
	time.Sleep(*sleep)
	if *cost > 0 { // the work below is part of the cost, so that --slower is exact
		defer busyUntil(time.Now().Add(time.Duration(float64(*cost) * *slower)))
	}
	mistakeInPublish(channel)
	lastingMistakeInPublish()
	if *drain > 0 {
		writeBehind(len(payload))
	}
	isReply := bytes.Contains(channel, []byte(replyInfix))
	if faultFor(payload) == "" || *on != "" && isReply != (*on == "replies") {
		publish(channel, payload)
		return true
	}
	messages++
	sinceSubscription++
	switch chosen := messages*(*share)%100 < *share; {
	case *fault == "crash" && messages == faultAt:
		panic("planted: crash")
	case *fault == "hang" && messages == faultAt:
		time.Sleep(24 * time.Hour)
	case *fault == "refuse" && chosen:
		return false
	case *fault == "lose" && chosen, *fault == "lose-first" && sinceSubscription <= lostAtFirst:
		return true
	case *fault == "misaddress" && chosen:
		publishAs([]byte("elsewhere"), channel, payload)
		return true
	case *fault == "wrong-client" && chosen && isReply:
		publish(otherReplyChannel(channel), payload)
		return true
	case *fault == "double" && chosen:
		publish(channel, payload)
	case *fault == "corrupt" && chosen && len(payload) > 0:
		payload[len(payload)-1] ^= 1
	case *fault == "reorder" && messages%faultPeriod == faultPeriod/2+1: // not the last of a round number, which would be lost
		overtaken = slices.Clone(payload)
		return true
	}
	publish(channel, payload)
	if overtaken != nil {
		publish(channel, overtaken)
		overtaken = nil
	}
	return true
}

// replyInfix is part of the channels on which the bench's publishers get their replies.
const replyInfix = "-reply-"

// otherReplyChannel returns that of another publisher, or own if there is none.
func otherReplyChannel(own []byte) []byte {
	for channel := range subscribers {
		if strings.Contains(channel, replyInfix) && channel != string(own) {
			return []byte(channel)
		}
	}
	return own
}

// faultFor returns the fault that a message can have. The message with which the bench tests a server has none.
func faultFor(payload []byte) string {
	if *fault == "" {
		return ""
	}
	for name, phase := range phases {
		if len(payload) > phaseOffset && payload[phaseOffset] == phase && (*in == "" || *in == name) {
			return *fault
		}
	}
	return ""
}

func (c *client) acknowledgeBadly(receivers int, payload []byte) {
	if faultFor(payload) != "late-ack" {
		c.acknowledge(receivers)
		return
	}
	time.AfterFunc(ackDelay, func() {
		mu.Lock()
		defer mu.Unlock()
		c.acknowledge(receivers)
		flush()
	})
}

func busyUntil(end time.Time) {
	for time.Now().Before(end) {
	}
}

// writeBehind puts n bytes into the buffer, and sleeps while that is too full.
func writeBehind(n int) {
	timeFor := func(bytes float64) time.Duration { return time.Duration(bytes / (*drain * 1e6) * float64(time.Second)) }
	if now := time.Now(); drainedAt.Before(now) {
		drainedAt = now
	}
	drainedAt = drainedAt.Add(timeFor(float64(n)))
	if wait := time.Until(drainedAt) - timeFor(bufferBytes); wait > 0 {
		flush()
		time.Sleep(wait)
	}
}

func leakBytes(n int) { leaked = append(leaked, slices.Repeat([]byte{1}, n)) }

func clientLeft(subscribed bool) {
	if *leak > 0 && subscribed {
		leakBytes(*leak * 1e3)
	}
	if *fault == "crash-after-last" && messages >= faultAt { // not after the message that tests the server
		flush()
		panic("planted: crash after the last message")
	}
}
