// Package cases names the types that describe a load: a [Case], its parts, and grids of cases. Drivers receive them,
// and package presets returns them.
//
// The types are aliases. To list the fields of one, run for example
//
//	go doc felix/internal/plan/workload Case
package cases

import (
	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
)

// Case describes a load: sizes of messages, rates, numbers of clients and settings. It has a field for each flag of
// latencydemo that does so, such as Payload, Batch, Fanout and Rate.
type Case = workload.Case

// New returns a Case with the defaults of latencydemo.
func New() Case { return workload.NewCase() }

// Settings maps the keys of settings to their values, as they are written on the command line.
type Settings = workload.Settings

// Flag is a command-line flag that sets a field of a Case or of Sizes.
type Flag = workload.Flag

// Value is the value of a Flag.
type Value = workload.Value

// Sizes says how long a trial of a Case runs.
type Sizes = workload.Sizes

// Cell is one Case of a grid, with its Sizes.
type Cell = workload.PlannedCase

// Link describes a simulated network between clients and server.
type Link = levels.Link

// PayloadFile is a file whose bytes every message carries.
type PayloadFile = workload.PayloadFile

// RandomShare is the share of a message's body that is random.
type RandomShare = workload.RandomShare

// PayloadMix is a mixture of message sizes.
type PayloadMix = workload.PayloadMix

// MixPart is one size of a PayloadMix, with its weight.
type MixPart = workload.MixPart

// MixDraw draws sizes from a PayloadMix.
type MixDraw = workload.MixDraw

// Schedule says when the batches of a publisher are due.
type Schedule = workload.Schedule

// Procs is the number of threads of a process.
type Procs = workload.Procs

// Lead is how many bytes a saturating load may be ahead of the slowest subscriber; 0 = auto.
type Lead = workload.Lead

// Backlog is how many bytes are stored while the subscribers pause; 0 = none.
type Backlog = workload.Backlog

// Fault is a failure of the server during the measurement; zero = none.
type Fault = workload.Fault

// Shape says when the messages of a load are due.
type Shape = workload.Shape

// Ramp is the time over which the load rises.
type Ramp = workload.Ramp

// RateProfile is a rate that changes in steps, and repeats; empty = an even rate.
type RateProfile = workload.RateProfile

// RateStep is one entry of a RateProfile.
type RateStep = workload.RateStep

// TimerSlack is how late the kernel may wake a thread.
type TimerSlack = workload.TimerSlack

// Slows lists the subscribers that read slowly.
type Slows = levels.Slows

// Slow is one entry of Slows.
type Slow = levels.Slow

// Stalls lists the subscribers that pause.
type Stalls = levels.Stalls

// Stall is one entry of Stalls.
type Stall = levels.Stall

// SubscriberSet selects the subscribers of a Slow or a Stall.
type SubscriberSet = levels.SubscriberSet

// Tenants divides the load among tenants.
type Tenants = workload.Tenants

// Tenant is one entry of Tenants.
type Tenant = workload.Tenant
