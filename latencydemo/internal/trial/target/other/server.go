package other

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"felix/internal/cli"
	"felix/internal/cli/failures"
	"felix/internal/felix/transport"
	"felix/internal/machine/container"
	"felix/internal/machine/host"
	"felix/internal/machine/serverset"
	"felix/internal/machine/subprocess"
	"felix/internal/plan/deployment"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/secret"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target/sut"
)

// This file starts and stops the server of a third-party system, such as NATS, that a trial measures
// in place of Felix. The process that leads the trial calls Start, which starts a child, and that
// child calls startServerProcess to run the server under a keeper (see subprocess.Keep).

const (
	// serverStartTimeout is how long a server may take to accept clients without --ready-timeout. It is shorter than
	// childStartTimeout, so that the child process that starts the server still has time to report the failure.
	serverStartTimeout = 12 * time.Second
	// serverStopTimeout is how long a server may take to exit after SIGTERM.
	serverStopTimeout = 3 * time.Second
)

// Start starts a child process that in turn starts the server. It returns the server and the address and credentials
// that clients need. If the user named an already running server, it starts nothing.
func (o *otherSystem) Start(ctx context.Context, runner sut.Runner) (role.BrokerSide, *role.Access, error) {
	o.tag = runner.Tag
	if o.plan.External != nil {
		return o.useOrUpgrade(ctx, runner)
	}
	if o.plan.Held != nil {
		return o.useHeldServer(ctx, runner)
	}
	a := &role.Access{Scopes: o.plan.Scopes(), Login: o.plan.Login}
	doc := &role.BrokerDoc{Host: "127.0.0.1", Pprof: slices.Contains(o.plan.Pprof, runplan.ProfileCPU)}
	dialled := doc.Host
	if runner.TCPLink != nil { // clients dial one end of the simulated network, and the server listens at the other
		doc.Host, dialled = runner.TCPLink.Listen, runner.TCPLink.Addr
	}
	var err error
	doc.CertPEM, doc.KeyPEM, err = transport.DevelopmentCertificate(time.Now(), net.ParseIP(doc.Host), net.ParseIP(dialled))
	if err != nil {
		return nil, nil, fmt.Errorf("make the server's certificate: %w", err)
	}
	if serve := o.plan.Serve; serve.Command == "" || serve.TakesCert() {
		a.CAPEM = slices.Concat(doc.CertPEM, a.CAPEM)
	}

	c, ready, err := runner.StartChild(ctx, "broker", role.Doc{Access: a, Broker: doc, Serve: o.plan.Serve, Remains: o.plan.Remains, Remove: o.plan.Remove})
	if err != nil {
		return nil, nil, err
	}
	a.Addr = ready.Addr
	return c, a, o.adoptFacts(runner, a, ready.Prepared)
}

// adoptFacts replaces the plan's assumptions with what the server has told, and passes that on to the clients through a.
func (o *otherSystem) adoptFacts(runner sut.Runner, a *role.Access, p *role.Prepared) error {
	if err := o.learn(p); err != nil {
		return err
	}
	a.Prepared = p
	o.Describe()
	for _, warning := range p.Spared {
		runner.Warn(finding.CodeSpared, "%s", warning)
	}
	for _, warning := range p.StillLeft {
		runner.Warn(finding.CodeCleanUp, "%s", warning)
	}
	for _, warning := range p.Facts.Warnings {
		runner.Warn(finding.CodeServerSetting, "%s", warning)
	}
	if o.upgraded() {
		runner.Warn(finding.CodeServerSetting, "%s", o.upgradeWarning())
	}
	return nil
}

// Serve starts the server as a child of this process.
func (o *otherSystem) Serve(
	ctx context.Context, doc *role.Doc, clock *clock.Clock, onExit func(error),
) (role.BrokerSide, *role.ReadyLine, error) {
	o.tag = doc.Tag
	server, err := startServerProcess(ctx, o, doc.Serve, doc.Broker, *doc.Access, onExit)
	if err != nil {
		return nil, nil, err
	}
	server.clock = clock
	return server, &role.ReadyLine{Addr: server.target.Addr, ServerPID: server.ServerPID(), Prepared: server.prepared}, nil
}

// useExternalServer is Start for a server that is already running.
func (o *otherSystem) useExternalServer(ctx context.Context, runner sut.Runner) (role.BrokerSide, *role.Access, error) {
	a := &role.Access{Scopes: o.plan.Scopes(), Addr: o.plan.External.Addr, Path: o.plan.External.Path, Login: o.plan.Login}
	if o.plan.External.Nodes != nil {
		a.Nodes, a.Spare = o.plan.NodesInUse(), o.plan.External.Nodes
	}
	if o.plan.Sizes.Turn.Of > 1 && !o.plan.External.StreamNamed { // the other trials may use the same deployment
		a.Scopes = freshScopes(a.Scopes, runner.Tag)
	}
	target, err := o.server(a)
	if err != nil {
		return nil, nil, err
	}
	target.StreamsNamed = o.plan.External.StreamNamed
	target.Admin = o.plan.External.Admin
	if err := o.awaitNodes(ctx, a, target); err != nil {
		return nil, nil, err
	}
	s := &runningServer{otherSystem: o, target: target}
	if err := s.prepare(ctx); err != nil {
		for _, warning := range append(s.cleanUp(ctx), target.Own().SparedTexts()...) {
			fmt.Fprintln(o.plan.Stderr, warning) // there may be no record to hold it
		}
		return nil, nil, err
	}
	if a.Nodes != nil || s.prepared.Facts.Clustered {
		s.findNodes(*a)
		if o.lossless() == runrecord.LosslessNo {
			s.dropsUnknown = errSeveralNodes
		}
	}
	if o.trial.End != driver.BothEnds {
		s.process.Forget(errPartOfPath)
	}
	err = o.adoptFacts(runner, a, s.prepared)
	s.spareNodes = o.otherNodes(a)
	return s, a, err
}

// otherNodes returns the known nodes beside the one at a.Addr.
func (o *otherSystem) otherNodes(a *role.Access) (nodes []*driver.Server) {
	for _, addr := range a.KnownNodes()[1:] {
		if node, err := o.server(a.At(addr)); err == nil {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// findNodes widens the server from the node that prepare has asked to all that the user has named or the cluster has told of.
func (s *runningServer) findNodes(a role.Access) {
	if s.plan.SimulatedMachine != nil {
		s.process.Forget(errSeveralNodes)
		return
	}
	clustered := s.prepared.Facts.Clustered
	if clustered { // a single node may advertise the address of a link
		a.Prepared = s.prepared
	}
	s.prepared.Set = serverset.Find(serverset.Query{Network: "tcp", Addrs: a.KnownNodes(), Clustered: clustered})
	s.process.Use(s.prepared.Set)
}

var (
	errSeveralNodes = errors.New("it has several nodes")
	errPartOfPath   = errors.New("it is only a part of the path; --serve measures all that its command starts")
)

// readyInterval is the time between two attempts to reach a server that is not ready yet.
const readyInterval = 20 * time.Millisecond

// awaitNodes gives a running server the time of --ready-timeout, for example while its container starts. first is the node
// at a.Addr, about which a driver may keep what it learns.
func (o *otherSystem) awaitNodes(ctx context.Context, a *role.Access, first *driver.Server) error {
	timeout := o.plan.Serve.ReadyTimeout
	if timeout == 0 {
		return nil
	}
	deadline := time.Now().Add(timeout)
	single := o.trial
	single.Case.PubConns = 1
	for _, node := range slices.Concat(a.AllNodes().Publishers, a.AllNodes().Subscribers) {
		s, err := o.server(a.At(node))
		if err != nil {
			return err
		}
		if s.Addr == first.Addr {
			s = first
		}
		for {
			pubs, err := o.system.Publishers(ctx, &single, s)
			if err == nil {
				sut.CloseQuietly(ctx, pubs.Close)
				break
			}
			if o.refused(err) || ctx.Err() != nil || time.Now().After(deadline) {
				return o.connectError(a.At(node), err)
			}
			role.Sleep(ctx, 5*readyInterval)
		}
	}
	return nil
}

// serverProcess is a server that this process has started.
type serverProcess struct {
	runningServer
	serve        runplan.Serve
	listen       driver.Listen
	placeholders placeholders
	command      driver.Command
	access       *role.Access
	onExit       func(error)
	killed       *atomic.Bool // whether Restart has ended kept
	stopping     atomic.Bool  // whether its containers have been asked to end
	restarted    bool         // process names the one that was killed

	kept   *subprocess.Kept // nil if the server was not started
	dir    string           // temporary directory for the server's files
	output serverOutput     // the server's stdout and stderr
	clock  *clock.Clock     // of the trial; nil for a held server

	owner      *container.Owner      // nil for a built-in command
	containers []container.Container // those of owner that ran when the server was ready

	pprofURL string // of the server's pprof endpoint; "" if it has none

	reservations []io.Closer // of its ports
}

// startServerProcess starts a server and waits until a client can connect. It calls onExit when the server exits.
func startServerProcess(
	ctx context.Context, o *otherSystem, serve runplan.Serve, doc *role.BrokerDoc, a role.Access, onExit func(error),
) (*serverProcess, error) {
	const usualFileLimit = 1024
	if runsize.DemandOf(&o.plan.Case).Files > usualFileLimit/2 {
		if err := host.ShareFileLimit(); err != nil {
			return nil, fmt.Errorf("raise the server's limit of open files: %w", err)
		}
	}
	s := &serverProcess{runningServer: runningServer{otherSystem: o}, serve: serve, access: &a, onExit: onExit}
	err := s.start(doc)
	if err == nil {
		s.target, err = s.server(s.access)
	}
	if err == nil {
		if !o.trial.UsersServer {
			s.target.Dir = s.dir
		}
		s.target.StreamsNamed = serve.Stream != ""
		err = s.waitUntilReady(ctx)
	}
	if err == nil {
		err = s.waitUntilFormed(ctx)
	}
	var warnings []string
	if err == nil {
		warnings, err = s.adoptContainers(ctx)
	}
	if err == nil {
		err = s.runSetup(ctx)
	}
	if err == nil {
		err = s.prepare(ctx)
	}
	if err != nil {
		r, _ := s.Stop(ctx) // the first error is the informative one
		if r != nil {
			err = cmp.Or(failures.LeftRunning(r.Warn), err)
		}
		return nil, err
	}
	s.prepared.Facts.Warnings = slices.Concat(s.prepared.Facts.Warnings, warnings, s.limitWarnings())
	s.prepared.Env = s.variables()
	s.findPprof()
	s.prepared.Profile = role.Profiled{PprofURL: s.pprofURL}
	if !o.trial.UsersServer && !s.target.StreamsNamed { // see Hold for named streams
		s.remove = nil // everything that this server stores goes with s.dir
	}
	s.watch()
	return s, nil
}

// start starts the server on a free port, and stores the address in s.access.
func (s *serverProcess) start(doc *role.BrokerDoc) (err error) {
	if s.dir, err = os.MkdirTemp("", "latencydemo-server-"); err != nil {
		return err
	}
	listen := driver.Listen{Host: doc.Host, Dir: s.dir}
	ports := make([]int, 2+furtherPorts)
	for i := range ports {
		var reservation io.Closer
		if ports[i], reservation, err = subprocess.ReservePort(listen.Host); err != nil {
			return err
		}
		s.reservations = append(s.reservations, reservation)
	}
	listen.Port = ports[0]
	copy(listen.SparePorts[:], ports[2:])
	s.access.Addr = net.JoinHostPort(listen.Host, strconv.Itoa(listen.Port))
	if doc.Pprof || s.serve.Command != "" {
		listen.PprofPort = ports[1]
	}
	if s.serve.Command != "" {
		if s.owner, err = container.NewOwner(s.dir, ports, workload.FormatCPUs(s.boundCPUs())); err != nil {
			return err
		}
		s.dir, listen.Dir = s.owner.DataDir(), s.owner.DataDir()
	}
	if s.command, err = s.prepareCommand(doc, listen, ports[2:]); err != nil {
		return err
	}
	return s.launch()
}

// findPprof sets s.pprofURL. Whether a script or a compose file has used the port shows only when the server runs.
func (s *serverProcess) findPprof() {
	addr := net.JoinHostPort(s.listen.Host, strconv.Itoa(s.listen.PprofPort))
	if command := s.serve.Command; s.command.Pprof || deployment.Mentions(command, "pprof") || command != "" && !sut.Refuses(addr) {
		s.pprofURL = "http://" + addr
	}
}

// prepareCommand returns the command that starts the server, which is the user's or the system's
// built-in one. It writes the files that the command needs into s.dir.
func (s *serverProcess) prepareCommand(doc *role.BrokerDoc, listen driver.Listen, further []int) (driver.Command, error) {
	const certFile, keyFile = "cert.pem", "key.pem"
	files := map[string]string{}
	if s.trial.TLS {
		files[certFile] = string(doc.CertPEM)
		files[keyFile] = string(doc.KeyPEM)
		listen.CertFile = filepath.Join(s.dir, certFile)
		listen.KeyFile = filepath.Join(s.dir, keyFile)
	}
	s.listen, s.placeholders = listen, placeholdersOf(listen, further)
	var command driver.Command
	if s.serve.Command != "" {
		command = s.shellCommand()
	} else {
		command = s.system.Serve(&s.trial, listen)
		maps.Copy(files, command.Files)
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600); err != nil {
			return driver.Command{}, err
		}
	}
	if s.serve.TakesCert() || deployment.Mentions(s.serve.Command, "key") {
		return command, shareFiles(s.dir, files)
	}
	return command, nil
}

// shareFiles lets every user read the named files in an owner's DataDir, whatever the umask is. The command may run its server as
// another user, as containers do. The key is made for one trial, and for a server that listens on this machine only.
func shareFiles(dir string, files map[string]string) error {
	err := errors.Join(os.Chmod(filepath.Dir(dir), 0o711), os.Chmod(dir, 0o755))
	for name := range files {
		err = errors.Join(err, os.Chmod(filepath.Join(dir, name), 0o644))
	}
	return err
}

// launch starts the server's process. It sets s.kept only if it succeeds.
func (s *serverProcess) launch() error {
	serve, command := s.serve, s.command
	program, err := command.Find()
	if err != nil {
		return cli.Usagef(command.Install, "--system %s: %w", s.trial.Case.System, err)
	}
	cmd := exec.Command(program, command.Args[1:]...)
	cmd.Dir = s.dir
	cmd.Stdout = &s.output
	cmd.Stderr = &s.output
	cmd.Env = slices.Concat(secret.WithoutOurs(os.Environ()), s.threadsEnv(), command.Env)
	secret.Learn("--serve", serve.Command) // the server may print them

	if serve.Command != "" {
		cmd.Dir = serve.Dir
	}
	kept, err := subprocess.Keep(cmd, s.trial.Case.TimerSlack.ForCommands())
	if err != nil {
		return fmt.Errorf("start the server: %w", err)
	}
	s.kept, s.process.Started = kept, serverset.Started{Keeper: kept.PID}
	return nil
}

// waitUntilReady retries connecting a client until it succeeds, the server exits, or its time is up.
func (s *serverProcess) waitUntilReady(ctx context.Context) error {
	timeout := s.readyTimeout()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	single := s.trial
	single.Case.Publishers, single.Case.PubConns = 1, 1
	for {
		if err := s.owner.Guard(); err != nil {
			return fmt.Errorf("watch over the server's containers: %w", err)
		}
		for s.owner.Starting(ctx) && !s.kept.HasExited() {
			role.Sleep(ctx, readyInterval)
		}
		pubs, err := s.system.Publishers(ctx, &single, s.target)
		if err == nil {
			return pubs.Close(ctx)
		}
		if s.refused(err) {
			return s.connectError(s.access, err)
		}
		select {
		case <-s.kept.Exited:
			return s.startFailed(fmt.Errorf("the server ended before clients could connect: %s", s.howEnded()))
		case <-ctx.Done():
			if host := s.listen.Host; !net.ParseIP(host).IsLoopback() {
				port := strconv.Itoa(s.listen.Port)
				if sut.Refuses(s.access.Addr) && !sut.Refuses(net.JoinHostPort("127.0.0.1", port)) {
					return sut.LoopbackOnlyError(s.plan, port)
				}
			}
			return s.startFailed(sut.Late(fmt.Errorf("no client could connect to the server within %v (--ready-timeout): %w", timeout, err)))
		case <-time.After(readyInterval):
		}
	}
}

func (s *serverProcess) readyTimeout() time.Duration {
	return cmp.Or(s.serve.ReadyTimeout, serverStartTimeout)
}

// waitUntilFormed gives the nodes that the user's command has started the rest of their time to become a cluster.
func (s *serverProcess) waitUntilFormed(ctx context.Context) error {
	cluster, ok := s.system.(driver.ClusterWaiter)
	if !ok || s.serve.Command == "" {
		return nil
	}
	ctx, cancel := context.WithDeadline(ctx, s.owner.Since.Add(s.readyTimeout()))
	defer cancel()
	if err := cluster.WaitForCluster(ctx, &s.trial, s.target); err != nil {
		s.printOutput()
		return cli.Usagef("see what the nodes printed; they must reach each other, and be enough for the replicas",
			"the cluster was not ready within %v (--ready-timeout): %w", s.readyTimeout(), err)
	}
	return nil
}

func (s *serverProcess) printOutput() {
	fmt.Fprintf(os.Stderr, "output of the server:\n%s\n", strings.Join(s.lastLines(), "\n"))
}

// startFailed prints the last lines of the server's output, and returns err as a usage error.
func (s *serverProcess) startFailed(err error) error {
	s.printOutput()
	hint := "see what the server printed; it must listen on " + s.listen.Host + " at the port that it is given"
	switch command := s.serve.Command; {
	case command != "" && !deployment.Mentions(command, "port"):
		err = fmt.Errorf("--serve %q: %w", secret.Command(command), err)
		hint = "the server must listen at {port}, which a script or a compose file gets as $" + deployment.Variable("port")
	case s.owner.Used():
		hint = "see what the server printed; in its container it must listen on 0.0.0.0, behind -p {host}:{port}:PORT"
	}
	return cli.Usagef(hint, "%w", err)
}

// lastLines returns the tail of the server's output. The result has at least one line, which may be empty.
func (s *serverProcess) lastLines() []string { return lastLinesOf(s.output.Bytes()) }

func lastLinesOf(printed []byte) []string {
	const maxLines = 20
	output := strings.ToValidUTF8(secret.HideOutput(string(printed)), "?")
	lines := strings.Split(strings.TrimSpace(output), "\n")
	if len(lines) > maxLines {
		return append([]string{"…"}, lines[len(lines)-maxLines:]...)
	}
	return lines
}

// howEnded describes the server's exit status and its last line of output.
func (s *serverProcess) howEnded() string {
	if killed := s.lackOfMemory(); killed != "" {
		return killed
	}
	text, _ := s.kept.Ending()
	for _, line := range slices.Backward(s.lastLines()) {
		if line != "" && !helpLine.MatchString(line) {
			return text + ": " + line
		}
	}
	return text
}

// helpLine is what docker and others print below the cause of a failure.
var helpLine = regexp.MustCompile(`^(See|Run|Try) '.* --help'`)

// Stop collects the server's result, ends all its processes and removes its directory.
func (s *serverProcess) Stop(ctx context.Context) (*role.Result, error) {
	var r *role.Result
	var err error
	if s.kept != nil {
		if s.restarted { // not in Restart, where the search would count as part of the fault
			s.process.Started.Containers, _ = s.runningContainers(ctx) // without them, Find asks and says what it misses
			s.process.Find("tcp", s.target.Addr)
		}
		if s.target != nil { // the startup got far enough for clients to try connecting
			r, err = s.runningServer.Stop(ctx)
		}
		if r != nil {
			r.Printed = s.lastOutput()
		}
		r = cmp.Or(r, &role.Result{})
		if s.clock != nil {
			r.Lines = s.output.lines.Lines(s.clock)
		}
		s.end(ctx, r)
	}
	err = errors.Join(err, s.removeFiles(ctx, r))
	if s.kept != nil {
		if left := s.leftOver(); left != "" {
			r.Warn = append(r.Warn, finding.CodeLeftRunning.Warning("the server was left running: %s", left))
		}
	}
	for _, reservation := range s.reservations {
		_ = reservation.Close() // nothing was sent
	}
	return r, err
}

func (s *serverProcess) lastOutput() string {
	printed := strings.Join(s.lastLines(), "\n")
	return strings.ToValidUTF8(printed[max(0, len(printed)-2<<10):], "")
}

// leftOver describes what still runs of a server whose command has ended, or returns "". A listener that the command has not
// provably started is not ours to kill.
func (s *serverProcess) leftOver() string {
	if _, left := s.kept.Ending(); left != "" {
		return left + " cannot be killed"
	}
	const patience = time.Second // in which a container's engine can notice that its client has gone
	for began := time.Now(); time.Since(began) < patience; time.Sleep(readyInterval) {
		conn, err := net.DialTimeout("tcp", s.access.Addr, patience)
		if err != nil {
			return ""
		}
		_ = conn.Close() // nothing was sent
	}
	s.process.Started = serverset.Started{}
	s.process.Find("tcp", s.access.Addr)
	if s.process.PID == 0 {
		return "something still listens at " + s.access.Addr
	}
	return fmt.Sprintf("process %d still listens at %s", s.process.PID, s.access.Addr)
}
