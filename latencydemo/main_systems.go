//go:build systems

package main

import _ "felix/latencydemo/systems"
