// Package mutant hunts for planted bugs, to show that the harness would find them. A harness that
// has never found anything has not been tested.
//
// The bugs stand in the table of test/rules/rule, and package internal/testkit/plant builds them in
// without touching the checkout. Here stands how each is looked for: most in the simulation, where
// a run takes seconds, the rest with real processes. A test fails when a bug does not fit the
// sources any more, or when a mutant does not build.
package mutant
