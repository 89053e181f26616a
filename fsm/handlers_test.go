package fsm

import (
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

// A kind of command has one function that carries it out, or that answers it; transactions and
// scripts, which may do either, have both.
func TestEveryKindHasAHandler(t *testing.T) {
	for _, op := range goldenOps(t) {
		_, writes := writers[op.Kind()]
		_, reads := readers[op.Kind()]
		switch op.(type) {
		case command.Transaction, command.Script, command.Confined:
			if !writes || !reads {
				t.Errorf("%s lacks a handler: writes %t, reads %t", op.Kind().Word(), writes, reads)
			}
		case command.Restricted: // executeRestricted unwraps it
		default:
			if reads != op.ReadOnly() || writes == op.ReadOnly() {
				t.Errorf("%s is read-only: %t; its handler writes %t, reads %t",
					op.Kind().Word(), op.ReadOnly(), writes, reads)
			}
		}
	}
}
