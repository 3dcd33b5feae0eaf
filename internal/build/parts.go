package build

import (
	"path"
	"slices"
	"strings"
)

// clientInputs lists what the client library is built from, in the form of benchPackages.
var clientInputs = []string{"client", "go.mod", "internal/felix"}

// BenchFolders returns the folders of the measuring code, relative to the root of the source tree. BrokerThreads is no part of them.
func BenchFolders() []string { return slices.Clone(benchPackages) }

// InBench reports whether a change to this file of the source tree changes the digest of the measuring code.
func InBench(file string) bool {
	return compiledFrom(benchPackages, file) && path.Dir(file) != BrokerThreads
}

// InClient reports whether a change to this file of the source tree may change the client library.
func InClient(file string) bool {
	return slices.Contains(clientInputs, file) || compiledFrom(clientInputs, file)
}

func compiledFrom(folders []string, file string) bool {
	name := path.Base(file)
	return (isSource(name) || path.Ext(name) == ".pgo") &&
		!slices.ContainsFunc(strings.Split(path.Dir(file), "/"), ignoredByGo) &&
		slices.ContainsFunc(folders, func(folder string) bool { return strings.HasPrefix(file, folder+"/") })
}
