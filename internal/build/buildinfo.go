package build

import (
	"runtime/debug"
	"strings"
)

// fillFromBuildInfo sets the compiler options and the version of quic-go.
func (id *Identity) fillFromBuildInfo(info *debug.BuildInfo) {
	for _, s := range info.Settings {
		switch s.Key {
		case "-gcflags":
			id.Optimized = optimized(s.Value)
		case "-pgo":
			id.PGO = s.Value != "" && s.Value != "off"
		case "-cover":
			id.Coverage = s.Value == "true"
		case "-race":
			if s.Value == "true" {
				id.Race = true
			}
		case "-msan", "-asan":
			if s.Value == "true" {
				id.warn("built with " + s.Key)
			}
		}
	}
	for _, module := range info.Deps {
		if folder := folderOf(module); folder != "" {
			id.warn(module.Path + " was compiled from " + folder +
				": the commit describes that code only if this folder lies in the checkout")
		}
		if module.Path == "github.com/quic-go/quic-go" {
			version := versionOf(module)
			id.QuicGo = &version
		}
	}
}

// versionOf returns the version of a module, followed by its replacement if go.mod has one.
func versionOf(module *debug.Module) string {
	replacement := module.Replace
	if replacement == nil {
		return module.Version
	}
	return strings.TrimSpace(module.Version + " => " + replacement.Path + " " + replacement.Version)
}

// folderOf describes the local folder from which a module was compiled, or returns "" for a versioned module. A module is
// local if go.mod replaces it with a folder or if it belongs to a workspace.
func folderOf(module *debug.Module) string {
	const noVersion = "(devel)" // what the go command writes in place of a version
	replacement := module.Replace
	switch {
	case replacement != nil && (replacement.Version == "" || replacement.Version == noVersion):
		return "the folder " + replacement.Path
	case replacement == nil && module.Version == noVersion:
		return "a folder of the workspace"
	}
	return ""
}

// optimized reports whether gcflags leave both optimisation (disabled by -N) and inlining (disabled by -l) on.
func optimized(gcflags string) bool {
	for _, f := range strings.Fields(gcflags) {
		// The first flag can follow a pattern of packages, as in all=-N.
		if _, flag, ok := strings.Cut(f, "="); ok && !strings.HasPrefix(f, "-") {
			f = flag
		}
		switch strings.Trim(f, `'"`) {
		case "-N", "-l", "--N", "--l", "-N=1", "-N=true":
			return false
		}
	}
	return true
}
