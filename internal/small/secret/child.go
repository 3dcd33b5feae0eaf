package secret

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"felix/internal/small/phrase"
)

// Variables that hold secrets of our own.
const (
	// FelixTokenEnv holds the token of a tenant of Felix.
	FelixTokenEnv = "FELIX_AUTH_TOKEN"
	// ClusterTokenEnv holds the secret shared by the processes of a multi-machine trial. The name avoids the FELIX_ prefix,
	// because FELIX_* variables are settings and appear in records.
	ClusterTokenEnv = "LATENCYDEMO_TOKEN"

	argEnvPrefix = "LATENCYDEMO_ARG_" // followed by the index of a masked argument
	scriptEnv    = "LATENCYDEMO_SCRIPT"
)

// packedFlag precedes the arguments that Pack has masked. A latencydemo that cannot unpack them refuses the flag, and so
// never takes the mask for the password.
const packedFlag = "--secrets-in-env"

// Pack returns the arguments for a child latencydemo with the secrets masked, and the variables from which Unpack restores
// them. Arguments without secrets stay as they are, and need no variables.
func Pack(args []string) (argv, env []string) {
	masked := Args(args)
	args = phrase.Each(args, Reveal)
	if slices.Equal(masked, args) {
		return masked, nil
	}
	for i, arg := range args {
		if arg != masked[i] || IsMasked(arg) {
			env = append(env, argEnvPrefix+strconv.Itoa(i)+"="+arg)
		}
	}
	return append([]string{packedFlag}, masked...), env
}

// Unpack returns the arguments that the parent gave to Pack. Other arguments stay as they are.
func Unpack(argv []string) ([]string, error) {
	if len(argv) == 0 || argv[0] != packedFlag {
		return argv, nil
	}
	args := slices.Clone(argv[1:])
	for i, arg := range args {
		if !IsMasked(arg) {
			continue
		}
		name := argEnvPrefix + strconv.Itoa(i)
		var found bool
		if args[i], found = os.LookupEnv(name); !found {
			return nil, fmt.Errorf("%s: %s is not set", packedFlag, name)
		}
	}
	return args, nil
}

// Script returns the argument for "sh -c" that runs command unchanged, and the variables that the shell needs for it. The
// argument holds no secret, and the programs that the shell starts do not get the variables.
func Script(command string) (script string, env []string) {
	if Command(command) == command {
		return command, nil
	}
	return `eval "unset ` + scriptEnv + `; $` + scriptEnv + `"`, []string{scriptEnv + "=" + command}
}

// WithoutOurs returns the environment for a foreign program: environ without the variables that hold secrets of our own.
func WithoutOurs(environ []string) []string {
	return slices.DeleteFunc(slices.Clone(environ), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return name == FelixTokenEnv || name == ClusterTokenEnv || strings.HasPrefix(name, argEnvPrefix)
	})
}
