package ranking

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"felix/internal/cli"
	"felix/internal/plan/deployment"
	"felix/internal/plan/workload"
	"felix/internal/session/builds"
	"felix/internal/small/secret"
	"felix/matrix/internal/ab"
)

// This file reads the arguments of matrix rank, and gives each server its label.

// The number of servers. In a closed loop they all run at once, and each waits for the turns of all others.
const (
	minServers = 2
	maxServers = 12
)

// maxLabel keeps a row of the ranking within a line.
const maxLabel = 24

// readServers sets o.servers from the arguments, and masks their secrets in the command that the session stores.
func (o *options) readServers() error {
	if o.Bin != "" { // it may have the drivers of further systems
		source, err := builds.FileSource("--bin", o.Bin)
		if err != nil {
			return err
		}
		if err := source.LearnSystems(); err != nil {
			return err
		}
	}
	o.Args = slices.Clone(o.Args)
	for _, arg := range o.Flags.Args() {
		server, err := parseServer(arg)
		if err != nil {
			return err
		}
		o.servers = append(o.servers, server)
		if ab.IsAddress(server.Target) {
			secret.Learn("--broker", server.Target)
			o.Args[slices.Index(o.Args, arg)] = strings.TrimSuffix(arg, server.Target) + maskedAddress(server.Target)
		}
	}
	return labelServers(o.servers)
}

func maskedAddress(address string) string { return secret.Args([]string{"--broker", address})[1] }

// parseServer reads [NAME=]SERVER. The result has no name unless arg gives one.
func parseServer(arg string) (ab.ArmFlags, error) {
	var server ab.ArmFlags
	if label, rest, labelled := strings.Cut(arg, "="); labelled && !strings.ContainsAny(label, ":/@") && !ab.Exists(arg) {
		switch {
		case ab.IsAddress(rest) && strings.Contains(rest, "@") && !strings.Contains(rest, "://"):
			return server, cli.Usagef("write the address with its scheme, as NAME=nats://TOKEN@HOST",
				"an argument has = before its credentials, so it is unclear where its label ends")
		case !ab.ArmName.MatchString(label) || len(label) > maxLabel:
			return server, cli.Usagef("write it as new=nats://HOST",
				"label %q: want up to %d letters, digits, '-', '_' and '.'", label, maxLabel)
		}
		server.Name, arg = label, rest
	}
	system, err := workload.ParseSystem(arg)
	info, statErr := os.Stat(arg)
	isFile := statErr == nil && !info.IsDir()
	switch {
	case arg == "":
		return server, cli.Usagef("give a URL, a target file or the name of a system", "a server is empty")
	case err == nil && system.Known():
		server.System = system.String()
	case err == nil && !isFile:
		return server, cli.Usagef(system.Hint("give a URL, a target file or the name of a system"),
			"%s is no file, and %w", arg, system.CheckKnown())
	default:
		server.Target = arg
	}
	return server, nil
}

// labelServers names the servers that have no label. Each gets the shortest of its candidates that no other server could claim.
func labelServers(servers []ab.ArmFlags) error {
	isTaken := func(label string) bool { // labels are parts of file names, which may ignore case
		return slices.ContainsFunc(servers, func(s ab.ArmFlags) bool { return strings.EqualFold(s.Name, label) })
	}
	candidates := make([][]string, len(servers))
	for i, s := range servers {
		if s.Name == "" {
			candidates[i] = candidateLabels(s)
		} else if slices.ContainsFunc(servers[:i], func(other ab.ArmFlags) bool { return strings.EqualFold(other.Name, s.Name) }) {
			return cli.Usagef("give each server a label of its own", "two servers have the label %s", s.Name)
		}
	}
	for i, own := range candidates {
		others := slices.Concat(slices.Concat(candidates[:i], candidates[i+1:])...)
		isFree := func(label string) bool { return !isTaken(label) && !slices.Contains(others, label) }
		if free := slices.IndexFunc(own, isFree); free >= 0 {
			servers[i].Name = own[free]
		}
		for n := 1; servers[i].Name == ""; n++ {
			if label := own[0] + "-" + strconv.Itoa(n); isFree(label) {
				servers[i].Name = label
			}
		}
	}
	return nil
}

// candidateLabels returns the labels that describe a server, the shortest first. None holds credentials.
func candidateLabels(s ab.ArmFlags) (labels []string) {
	switch {
	case s.System != "":
		labels = []string{s.System, s.System + "-started"}
	case ab.IsAddress(s.Target):
		labels = labelsOfAddress(s.Target)
	default:
		stem := strings.TrimSuffix(filepath.Base(s.Target), filepath.Ext(s.Target))
		labels = []string{stem, filepath.Base(s.Target), filepath.Base(filepath.Dir(s.Target)) + "-" + stem}
	}
	const roomForNumber = len("-12")
	for i, label := range labels {
		label = strings.Trim(notInLabels.ReplaceAllString(label, "-"), "-_.")
		labels[i] = cmp.Or(label[:min(len(label), maxLabel-roomForNumber)], "server")
	}
	return labels
}

var notInLabels = regexp.MustCompile(`[^A-Za-z0-9_.-]+`)

func labelsOfAddress(address string) []string {
	nodes, err := deployment.Target{Broker: address}.Nodes()
	if err != nil { // loading the target will say what is wrong
		return []string{"server"}
	}
	node := nodes.Publishers[0]
	if nodes.Scheme == "" {
		return []string{node.Host, fmt.Sprintf("%s-%d", node.Host, node.Port)}
	}
	name := nodes.Scheme
	system, scheme, known := workload.SystemOfScheme(nodes.Scheme)
	if known && !scheme.Generic {
		name = system.String()
	}
	port := cmp.Or(node.Port, scheme.Port)
	return []string{name, fmt.Sprintf("%s-%d", name, port), name + "-" + node.Host, fmt.Sprintf("%s-%d", node.Host, port)}
}

// checkLoginFlags rejects the flags of a target that would apply to no server.
func (o *options) checkLoginFlags() error {
	if len(o.servers) == 0 { // they describe the server of --set
		return nil
	}
	hasURL := slices.ContainsFunc(o.servers, func(s ab.ArmFlags) bool { return ab.IsAddress(s.Target) })
	if o.Flags.Changed("target") && !hasURL {
		return cli.Usagef("give the file as an argument", "--target holds what the URLs of a ranking share, but it has none")
	}
	if slices.ContainsFunc(o.servers, func(s ab.ArmFlags) bool { return s.System == "" }) {
		return nil
	}
	for _, name := range append(deployment.FlagNames(), "system") {
		if o.Flags.Changed(name) && name != "setup" && name != "ready-timeout" {
			return cli.Usagef("leave it out", "--%s is for URLs and target files, but the bench starts every server", name)
		}
	}
	return nil
}
