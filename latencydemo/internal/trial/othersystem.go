package trial

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strings"

	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/latencydemo/internal/system"
)

// otherSystem is another messaging system, such as NATS, that a trial measures in place of Felix, our own.
type otherSystem struct {
	system       system.System       // knows how to start the server and how to connect clients
	trial        system.Trial        // what system needs to know: the load, and the value of each setting
	promise      runrecord.Promise   // what the system guarantees for the messages of this trial
	limitsPolicy workload.LossPolicy // decides the server's default limits: PolicyLossless raises some
}

// tlsSetting is a setting that all other systems have. Felix always uses TLS.
var tlsSetting = system.Setting{
	Name: "tls", Help: "whether clients and server use TLS", Default: "on", Values: []string{"on", "off"},
}

// chooseSystem sets p.otherSystem, unless the case measures Felix.
func (p *Plan) chooseSystem() (err error) {
	if err = p.checkServe(); err != nil {
		return err
	}
	command := p.Serve.Command // the user's own, to start the server; "" = the usual command of the system
	if p.Serve.withoutTLS() {  // so the clients must not use it either: the same as --system-set tls=off
		set := map[string]string{}
		maps.Copy(set, p.Case.SystemSet) // other plans may share the map
		set[tlsSetting.Name] = "off"
		p.Case.SystemSet = set
	}
	usersServer := command != "" || p.External != nil // External is a server that runs already
	p.otherSystem, err = findOtherSystem(&p.Case, usersServer)
	return err
}

// checkServe checks the flags --serve and --serve-dir.
func (p *Plan) checkServe() error {
	command := p.Serve.Command
	switch {
	case command == "" && p.Serve.Dir != "":
		return cli.Usagef("add --serve COMMAND", "--serve-dir needs --serve")
	case command == "":
		return nil
	case p.Case.System == workload.SystemFelix:
		return cli.Usagef("add --system NAME for the protocol that the server speaks",
			"--serve needs --system: Felix starts its own broker")
	case p.External != nil:
		return cli.Usagef("leave one of them out", "--serve cannot be used with --topology external")
	case !strings.Contains(command, "{port}"):
		return cli.Usagef("write it as: --serve './server --port {port}'",
			"--serve %q: the server must listen at {port}", command)
	case p.Serve.withoutTLS() && p.Case.SystemSet[tlsSetting.Name] == "on":
		return cli.Usagef("write {cert} and {key} where the command names the files",
			"--system-set tls=on: --serve %q takes no certificate", command)
	}
	return nil
}

// findOtherSystem returns the system of the case, nil for Felix. usersServer says that the user has set up the server: it runs
// already, or the user gave the command for it.
func findOtherSystem(c *workload.Case, usersServer bool) (*otherSystem, error) {
	if c.System == workload.SystemFelix {
		return nil, nil
	}
	o := &otherSystem{system: system.Find(c.System), trial: system.Trial{Case: *c}, limitsPolicy: c.Policy}
	if usersServer {
		o.limitsPolicy = workload.PolicyProduction // the trial cannot raise the limits of this server
	}
	if o.system == nil {
		return nil, cli.Usagef("build it with: go build -tags systems ./latencydemo",
			"--system %s: this latencydemo was built without the clients of other systems", c.System)
	}
	var err error
	if o.trial.Set, err = system.Configure(o.system, o.limitsPolicy, c.SystemSet, tlsSetting); err != nil {
		return nil, cli.Usagef("latencydemo --dry-run --system NAME lists the settings of a system", "--system-set: %w", err)
	}
	o.trial.TLS = o.trial.Set[tlsSetting.Name] == "on"
	if o.promise, err = o.system.Promise(&o.trial); err != nil { // depends on the settings above
		return nil, cli.Usagef("docs/other-systems.md says what each system can do", "--system %s: %w", c.System, err)
	}
	o.promise.TLS = o.trial.TLS
	return o, nil
}

// lossless says whether every message arrives as long as nothing fails.
func (o *otherSystem) lossless() runrecord.Lossless {
	switch o.promise.SlowReader {
	case runrecord.SlowBlocks, runrecord.SlowCatchUp:
		return runrecord.LosslessYes
	case runrecord.SlowCutOff: // a slow subscriber loses its connection, which makes the run invalid
		return runrecord.LosslessAlmost
	}
	return runrecord.LosslessNo
}

// server returns how clients reach the server, in the form that o.system wants.
func (o *otherSystem) server(a *access) (*system.Server, error) {
	s := &system.Server{Addr: a.Addr, Password: a.Token}
	if user, password, found := strings.Cut(a.Token, ":"); found { // the token is USER:PASSWORD
		s.User, s.Password = user, password
	}
	for _, scope := range a.Scopes {
		s.Streams = append(s.Streams, scope.Stream)
	}
	if !o.trial.TLS {
		return s, nil
	}
	var err error
	s.TLS, err = a.clientTLS()
	return s, err
}

func (o *otherSystem) connectPublishers(ctx context.Context, a *access) (system.Publishers, error) {
	s, err := o.server(a)
	if err != nil {
		return nil, err
	}
	pubs, err := o.system.Publishers(ctx, &o.trial, s)
	return pubs, o.connectError(a, err)
}

func (o *otherSystem) connectSubscribers(ctx context.Context, a *access) (system.Subscribers, error) {
	s, err := o.server(a)
	if err != nil {
		return nil, err
	}
	subs, err := o.system.Subscribers(ctx, &o.trial, s)
	return subs, o.connectError(a, err)
}

// connectError adds advice to err, unless it is nil.
func (o *otherSystem) connectError(a *access, err error) error {
	if err == nil {
		return nil
	}
	return cli.Usagef("check --broker HOST:PORT; --tls-ca FILE has the certificate to trust, "+
		"--token FILE has PASSWORD or USER:PASSWORD, and --system-set tls=off turns TLS off",
		"connect to %s at %s: %w", o.trial.Case.System, a.Addr, err)
}

// settings returns every setting of the system for the record, with where it comes from.
func (o *otherSystem) settings(how Serve) map[string]runrecord.Setting {
	out := map[string]runrecord.Setting{}
	for _, s := range append(o.system.Settings(), tlsSetting) {
		from := "default"
		if s.Name == tlsSetting.Name && how.withoutTLS() {
			from = "flag --serve"
		} else if _, given := o.trial.Case.SystemSet[s.Name]; given {
			from = "flag --system-set"
		} else if o.limitsPolicy == workload.PolicyLossless && s.Lossless != "" {
			from = "policy lossless, default " + cmp.Or(s.Default, "none")
		}
		out[s.Name] = runrecord.Setting{Value: o.trial.Set[s.Name], From: from}
	}
	return out
}

// runningServer is a server of another system. What its process uses is known only from the kernel.
type runningServer struct {
	*otherSystem
	target  *system.Server // how clients reach it
	process watchedProcess // measures its CPU time and memory
}

// mark is called at the end of the warm-up, with the time, which only clients need. What the process uses counts from then on.
func (s *runningServer) mark(context.Context, int64) error {
	s.process.mark()
	return nil
}

// counters asks the server how much it has dropped. It returns nil if the server does not count that, or never drops.
func (s *runningServer) counters(ctx context.Context) (*serverCounts, error) {
	counting, ok := s.system.(system.DropCounter)
	if !ok || s.lossless() != runrecord.LosslessNo {
		return nil, nil
	}
	n, err := counting.Dropped(ctx, &s.trial, s.target)
	if err != nil {
		return nil, fmt.Errorf("ask the server how much it dropped: %w", err)
	}
	return &serverCounts{Dropped: n}, nil
}

// stop returns what the server has counted and used. The server itself keeps running.
func (s *runningServer) stop(ctx context.Context) (*roleResult, error) {
	counts, err := s.counters(ctx)
	used := s.process.result("") // "": if that is unknown, there is no advice for the user
	return &roleResult{Server: counts, Process: used}, err
}
