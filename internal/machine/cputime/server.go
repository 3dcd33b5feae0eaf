package cputime

import (
	"path"
	"slices"
	"strings"

	"github.com/google/pprof/profile"
)

// The profile of a server that is a program of its own has rules of its own, because none of its packages is known. A sample
// is charged to the innermost function outside the kernel, the system's libraries, and the standard libraries of Go, Rust and
// C++. The frames that it has called decide the group.

// serverComment marks the profile of such a server.
const serverComment = "felix: profile of a server"

// ServerWarning begins the warning of a record whose server has no profile, or one without function names.
const ServerWarning = "the server's functions are unknown: "

// ServerProfile is the CPU profile of a server that is a program of its own.
type ServerProfile struct{ p *profile.Profile }

// Bytes returns the profile in the format of pprof.
func (s *ServerProfile) Bytes() ([]byte, error) { return encode(s.p) }

// Samples returns the number of samples.
func (s *ServerProfile) Samples() (n int64) {
	count := valueIndex(s.p, "samples", "count")
	for _, sample := range s.p.Sample {
		n += sample.Value[count]
	}
	return n
}

// Stripped returns the name of the server's program or library if most of its own code has no symbols, and "" otherwise.
func (s *ServerProfile) Stripped() (name string) {
	count := valueIndex(s.p, "samples", "count")
	var named, unnamed int64
	for _, sample := range s.p.Sample {
		frames := serverFrames(sample.Location)
		own := slices.IndexFunc(frames, serverFrame.isOwn)
		switch {
		case len(frames) == 0:
			unnamed += sample.Value[count]
			name = "the server"
		case own < 0:
		case strings.HasPrefix(frames[own].Function.Name, unknownPrefix):
			unnamed += sample.Value[count]
			name = frames[own].object
		default:
			named += sample.Value[count]
		}
	}
	if unnamed <= named {
		return ""
	}
	return name
}

// serverFrame is a frame in the profile of a server.
type serverFrame struct {
	*profile.Line
	object string // base name of the program or library; "" if unknown
	inGo   bool   // whether the stack is that of a Go program
}

// serverFrames returns the frames of a stack, innermost first.
func serverFrames(stack []*profile.Location) []serverFrame {
	var frames []serverFrame
	for _, loc := range stack {
		object := ""
		if loc.Mapping != nil && loc.Mapping.File != "" {
			object = path.Base(loc.Mapping.File)
		}
		for _, line := range framesOf([]*profile.Location{loc}) {
			frames = append(frames, serverFrame{Line: line, object: object})
		}
	}
	inGo := slices.ContainsFunc(frames, func(f serverFrame) bool {
		return strings.HasPrefix(f.Function.Name, "runtime.") || strings.HasSuffix(f.Function.Filename, ".go")
	})
	for i := range frames {
		frames[i].inGo = inGo
	}
	return frames
}

// classifyServer is classify for the profile of a server.
func classifyServer(stack []*profile.Location) (Group, *profile.Line) {
	frames := serverFrames(stack)
	own := slices.IndexFunc(frames, serverFrame.isOwn)
	if own >= 0 {
		return groupOfCallees(frames[:own], Server), frames[own].Line
	}
	// No function of the server is on the stack, or the stack could not be unwound. The function of a library then
	// says more than nothing. Go's runtime is known by its group.
	group := groupOfCallees(frames, Other)
	for _, f := range frames {
		if !f.inGo && !f.inKernel() {
			return group, f.Line
		}
	}
	if len(frames) > 0 && !frames[0].inGo {
		return group, &profile.Line{Function: &profile.Function{Name: "[kernel]"}}
	}
	return group, nil
}

// groupOfCallees returns the purpose of frames in libraries and the kernel, innermost first, or else the fallback.
func groupOfCallees(frames []serverFrame, fallback Group) Group {
	var user []*profile.Line
	for _, f := range frames {
		if !f.inKernel() {
			user = append(user, f.Line)
		}
	}
	if len(user) > 0 && frames[0].inGo {
		if group := groupOfRuntime(leadingRuntimeFuncs(user)); group != noGroup {
			return group
		}
	}
	for _, f := range frames {
		if group := f.group(); group == OtherCalls && f.inGo {
			return groupOfGoCall(user)
		} else if group == Sockets {
			return directionOfCallees(frames)
		} else if group != noGroup {
			return group
		}
	}
	return fallback
}

// directionOfCallees tells whether a call on a socket sends or receives. Of the kernel's frames only the system call counts,
// because a send on loopback also runs the functions that receive.
func directionOfCallees(frames []serverFrame) Group {
	for _, f := range frames {
		name := withoutReceiver(f.bareName())
		if f.inKernel() {
			name = callOfEntry(f.Function.Name)
		}
		if direction := directionOf(name); direction != noGroup {
			return direction
		}
	}
	return Sockets
}

// bareName returns the function's name without the prefixes of glibc's inner names, such as __GI___libc_write.
func (f serverFrame) bareName() string {
	name := strings.TrimLeft(f.Function.Name, "_")
	for _, prefix := range []string{"GI_", "_", "_", "libc_"} {
		name = strings.TrimPrefix(name, prefix)
	}
	return name
}

// group returns the purpose that a frame in a library or the kernel shows, or noGroup.
func (f serverFrame) group() Group {
	switch name := f.bareName(); {
	case f.inKernel():
		return groupInKernel(name)
	case f.inGo:
		if group := groupOfFrame(f.Line); group == Crypto || group == OtherCalls {
			return group
		}
	case hasAnyPrefix(f.object, []string{"libssl.", "libcrypto.", "libgnutls."}):
		return Crypto
	case hasAnyPrefix(name, []string{"memcpy", "memmove", "memset", "mempcpy"}):
		return Copies
	case hasAnyPrefix(name, []string{"malloc", "calloc", "realloc", "free", "cfree", "int_malloc", "int_free", "operator new"}):
		return Memory
	case slices.Contains([]string{"read", "readv", "write", "writev"}, name): // the kernel's frames would have told more
		return OtherCalls
	default:
		return groupOfCall(name)
	}
	return noGroup
}

func (f serverFrame) inKernel() bool { return f.object == kernelObject }

// isOwn reports whether the frame is code of the server, or of a library that its authors chose.
func (f serverFrame) isOwn() bool {
	name := f.Function.Name
	if strings.HasPrefix(f.object, "[") || hasAnyPrefix(f.object, systemLibraries) {
		return false
	}
	if f.inGo {
		pkg, _ := splitFuncName(name)
		root, _, _ := strings.Cut(pkg, "/")
		inAssembly := pkg == "" && (strings.HasSuffix(f.Function.Filename, ".s") || hasAnyPrefix(name, goAssembly))
		return !inAssembly && !slices.Contains(goLibrary, root) && !hasAnyPrefix(pkg, goExtensions)
	}
	inHeader := hasAnyPrefix(f.Function.Filename, []string{"/usr/include/", "/usr/lib/gcc/", "/rustc/", "/rust/deps/"})
	return !inHeader && !hasAnyPrefix(strings.TrimLeft(name, "<&*["), nativeLibrary)
}

var (
	systemLibraries = []string{
		"libc.", "libc-", "libm.", "libm-", "libpthread", "ld-", "libgcc", "libstdc++", "libc++", "libstd-",
		"libssl.", "libcrypto.", "libgnutls.", "libjemalloc", "libtcmalloc", "linux-vdso",
	}
	// nativeLibrary holds how the names begin that the standard libraries of C, C++ and Rust put into a program.
	nativeLibrary = []string{
		"std::", "core::", "alloc::", "hashbrown::", "__gnu_cxx::", "__rust_", "__rdl_", "__rustc::", "operator new",
		"operator delete", "__mem", "__str", "__libc_", "_int_malloc", "_int_free",
	}
	// goLibrary holds the first elements of the paths in Go's standard library. A dot does not tell them from the server's
	// own, because a module may be named "broker".
	goLibrary = strings.Fields(`archive bufio bytes cmp compress container context crypto database encoding errors expvar fmt
		hash html index internal io iter log maps math mime net os path reflect regexp runtime slices sort strconv strings
		sync syscall text time unicode unique vendor weak`)
	goExtensions = []string{"golang.org/x/sys", "golang.org/x/net", "golang.org/x/crypto"}
	// goAssembly holds how the names of the runtime's functions begin that have no package.
	goAssembly = []string{"memeqbody", "cmpbody", "indexb", "countbody", "aeshashbody", "gogo", "gosave_", "gcWriteBarrier", "p256"}
)
