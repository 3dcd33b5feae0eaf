package options

import (
	"maps"
	"slices"

	"felix/internal/cli"
	"felix/internal/cli/caseflags"
	"felix/internal/plan/deployment"
	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial/runplan"
)

// readPath sets o.path if the target is one.
func (o *Options) readPath() error {
	if !o.Target.IsPath() || o.Remove != "" { // the remains at the far end have a command of their own
		return nil
	}
	if o.Against != workload.ProbeNone {
		return cli.Usagef("measure the server without --sub-stream, in a run of its own",
			"--against cannot be used with --sub-stream: a probe has no path")
	}
	o.path = &runplan.Path{Stream: o.Target.SubStream}
	far, err := o.Target.FarServer(o.environ)
	if err != nil || far.IsZero() {
		return err
	}
	args, err := o.farArgs(far)
	if err == nil {
		o.path.Server, err = farServerOf(args, o.environ)
	}
	return deployment.AtFarEnd(err)
}

// farArgs returns the command line that would measure the far server alone. If its address allows the system of the near one, it is
// of that system, and unless it has a file it gets the same settings.
func (o *Options) farArgs(far deployment.Target) ([]string, error) {
	near := &o.Workload
	nodes, err := far.Nodes()
	if err != nil {
		return nil, err
	}
	if _, fitsNear := near.System.Scheme(nodes.Scheme); far.System == "" && (fitsNear || nodes.Scheme == "") {
		far.System = near.System.String()
	}
	server, err := caseflags.ServerOf(far)
	if err != nil {
		return nil, err
	}
	system := server.Systems[0]
	if err := workload.CheckOnPath(&workload.Case{System: system}); err != nil {
		return nil, cli.Usagef("name a server of another system", "%w", err)
	}
	args := []string{"--system", system.String(), "--stream", far.Stream}
	if far.File != "" {
		return append(args, "--target", far.File), nil
	}
	for _, name := range slices.Sorted(maps.Keys(near.SystemSet)) {
		followsScheme := nodes.Scheme != "" && (name == runplan.TLSSettingName || name == workload.TransportSetting)
		if system == near.System && !followsScheme {
			args = append(args, "--system-set", name+"="+near.SystemSet[name])
		}
	}
	return append(args, "--broker", far.Broker), nil
}

func farServerOf(args, environ []string) (*runplan.FarServer, error) {
	o, err := Parse(args, environ)
	if err != nil {
		return nil, err
	}
	p, err := runplan.New(o.Spec(args, nil))
	if err != nil {
		return nil, err
	}
	return &runplan.FarServer{
		System: p.Case.System, SystemSet: p.Case.SystemSet,
		External: p.External, Login: p.Login, Remains: p.Remains, ReadyTimeout: p.Serve.ReadyTimeout, AllowUnchecked: p.AllowUnchecked,
	}, nil
}
