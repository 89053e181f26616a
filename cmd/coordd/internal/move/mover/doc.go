// Package mover implements "coordd move status", "take", "back", "resolve" and "finish". It keeps
// no state of its own, so it may be killed at any step. ../DESIGN.md describes a switch.
package mover
