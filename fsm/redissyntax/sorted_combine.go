package redissyntax

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

const combined = SortedSet | Counted

func init() { register(versions.CompactLocks, combineTable) }

var combineTable = []Command{
	{"zunion", -3, ReadOnly | combined, 0, 0, 0, "Returns the members of any of the sorted sets.",
		parseSortedCombine("zunion", command.Union)},
	{"zinter", -3, ReadOnly | combined, 0, 0, 0, "Returns the members that all sorted sets have.",
		parseSortedCombine("zinter", command.Intersection)},
	{"zdiff", -3, ReadOnly | combined, 0, 0, 0,
		"Returns the members that only the first sorted set has.",
		parseSortedCombine("zdiff", command.Difference)},
	{"zintercard", -3, ReadOnly | combined, 0, 0, 0,
		"Counts the members that all sorted sets have.", parseSortedIntersectionSize},
	{"zunionstore", -4, add | combined, 1, 1, 1, "Stores the members of any of the sorted sets.",
		parseSortedCombineStore("zunionstore", command.Union)},
	{"zinterstore", -4, add | combined, 1, 1, 1, "Stores the members that all sorted sets have.",
		parseSortedCombineStore("zinterstore", command.Intersection)},
	{"zdiffstore", -4, add | combined, 1, 1, 1,
		"Stores the members that only the first sorted set has.",
		parseSortedCombineStore("zdiffstore", command.Difference)},
}

// sourceNames parses numkeys and the input keys, and returns the remaining arguments.
func sourceNames(
	word string, at scope, argv [][]byte,
) (keys []command.Name, rest [][]byte, err error) {
	count, err := parseInteger(argv[0])
	switch {
	case err != nil:
		return nil, nil, err
	case count < 1:
		return nil, nil, problemf("at least 1 input key is needed for '%s' command", word)
	}
	return countedNames(at, argv)
}

func parseSortedCombine(word string, how command.Combination) parser {
	return func(at scope, argv [][]byte) (command.Op, error) {
		keys, rest, err := sourceNames(word, at, argv[1:])
		if err != nil {
			return nil, err
		}
		op := command.SortedCombine{Names: keys, How: how}
		for len(rest) > 0 && err == nil {
			if lower(rest[0]) == "withscores" {
				op.Scores, rest = true, rest[1:]
				continue
			}
			rest, err = takeAggregation(&op, rest)
		}
		return op, err
	}
}

// takeAggregation parses [WEIGHTS weight [weight ...]] or [AGGREGATE SUM | MIN | MAX].
func takeAggregation(op *command.SortedCombine, rest [][]byte) ([][]byte, error) {
	weights := len(op.Names) + 1
	switch word := lower(rest[0]); {
	case op.How == command.Difference:
		return nil, errSyntax
	case word == "weights" && len(rest) >= weights:
		op.Weights = make([]command.Score, len(op.Names))
		for i := range op.Weights {
			var err error
			if op.Weights[i], err = parseScore(rest[1+i]); err != nil {
				return nil, problemf("weight value is not a float")
			}
		}
		return rest[weights:], nil
	case word == "aggregate" && len(rest) >= 2:
		switch lower(rest[1]) {
		case "sum":
			op.Aggregate = command.ScoreSum
		case "min":
			op.Aggregate = command.ScoreMin
		case "max":
			op.Aggregate = command.ScoreMax
		default:
			return nil, errSyntax
		}
		return rest[2:], nil
	}
	return nil, errSyntax
}

func parseSortedCombineStore(word string, how command.Combination) parser {
	return func(at scope, argv [][]byte) (command.Op, error) {
		keys, rest, err := sourceNames(word, at, argv[2:])
		if err != nil {
			return nil, err
		}
		op := command.SortedCombine{Names: keys, How: how}
		for len(rest) > 0 {
			if rest, err = takeAggregation(&op, rest); err != nil {
				return nil, err
			}
		}
		to, err := name(at, argv[1])
		return command.SortedCombineStore{
			To: to, Names: op.Names, How: how, Weights: op.Weights, Aggregate: op.Aggregate,
		}, err
	}
}

// parseSortedIntersectionSize parses ZINTERCARD numkeys key [key ...] [LIMIT n].
func parseSortedIntersectionSize(at scope, argv [][]byte) (command.Op, error) {
	keys, rest, err := sourceNames("zintercard", at, argv[1:])
	if err != nil {
		return nil, err
	}
	op := command.SortedCombine{Names: keys, How: command.Intersection, Counted: true}
	for ; len(rest) > 0; rest = rest[2:] {
		if len(rest) < 2 || lower(rest[0]) != "limit" {
			return nil, errSyntax
		}
		if op.Limit, err = parseInteger(rest[1]); err != nil || op.Limit < 0 {
			return nil, problemf("LIMIT can't be negative")
		}
	}
	return op, nil
}
