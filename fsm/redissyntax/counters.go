package redissyntax

import (
	"math"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/longdouble"
)

// parseIncrement makes the parser of INCR or DECR.
func parseIncrement(delta int64) func(scope, [][]byte) (command.Op, error) {
	return func(at scope, argv [][]byte) (command.Op, error) { return increment(at, argv[1], delta) }
}

func parseIncrementBy(at scope, argv [][]byte) (command.Op, error) {
	delta, err := parseInteger(argv[2])
	if err != nil {
		return nil, err
	}
	return increment(at, argv[1], delta)
}

func parseDecrementBy(at scope, argv [][]byte) (command.Op, error) {
	delta, err := parseInteger(argv[2])
	if err != nil {
		return nil, err
	}
	if delta == math.MinInt64 { // it has no positive counterpart
		return nil, problemf("decrement would overflow")
	}
	return increment(at, argv[1], -delta)
}

func increment(at scope, key []byte, delta int64) (command.Op, error) {
	checked, err := name(at, key)
	if err != nil {
		return nil, err
	}
	return command.Increment{Name: checked, Delta: delta}, nil
}

func parseIncrementByFloat(at scope, argv [][]byte) (command.Op, error) {
	if _, ok := longdouble.Parse(string(argv[2])); !ok {
		return nil, errNotFloat
	}
	key, err := name(at, argv[1])
	if err != nil {
		return nil, err
	}
	return command.IncrementBy{Name: key, Delta: string(argv[2])}, nil
}
