package redissyntax

import (
	"bytes"
	"errors"
	"math"
	"strconv"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

func init() { register(versions.Collections, sortedTable) }

var sortedTable = []Command{
	{"zadd", -4, add | Fast | SortedSet, 1, 1, 1, "Adds members with scores.", parseSortedAdd},
	{"zincrby", 4, add | Fast | SortedSet, 1, 1, 1, "Adds to the score of a member.", parseScoreBy},
	{"zrem", -3, write | SortedSet, 1, 1, 1, "Removes members.", parseMemberRemove(command.SortedSet)},
	{"zscore", 3, read | SortedSet, 1, 1, 1, "Returns the score of a member.",
		parseMember(command.SortedSet, command.MemberValue)},
	{"zmscore", -3, read | SortedSet, 1, 1, 1, "Returns the scores of several members.",
		parseMembers(command.SortedSet, command.MemberValue)},
	{"zcard", 2, read | SortedSet, 1, 1, 1, "Counts the members of a sorted set.",
		parseSize(command.SortedSet)},
	{"zscan", -3, ReadOnly | SortedSet, 1, 1, 1, "Scans the members of a sorted set.",
		parseMemberScan(command.SortedSet)},
	{"zrandmember", -2, ReadOnly | SortedSet, 1, 1, 1, "Returns random members.",
		parseMemberRandom(command.SortedSet, "withscores")},
	{"zrank", -3, read | SortedSet, 1, 1, 1, "Returns a member's rank, lowest score first.",
		parseRank("zrank", false)},
	{"zrevrank", -3, read | SortedSet, 1, 1, 1, "Returns a member's rank, highest score first.",
		parseRank("zrevrank", true)},
	{"zcount", 4, read | SortedSet, 1, 1, 1, "Counts the members with scores in a range.",
		parseSpanCount(command.ByScore, asRedis)},
	{"zlexcount", 4, read | SortedSet, 1, 1, 1, "Counts the members in a lexicographical range.",
		parseSpanCount(command.ByBytes, asRedis)},
	{"zrange", -4, ReadOnly | SortedSet, 1, 1, 1,
		"Returns members by rank, score or lexicographical range.",
		parseRange(asRedis)},
	{"zrevrange", -4, ReadOnly | SortedSet, 1, 1, 1, "Returns members by rank, highest score first.",
		parseOldRange(command.ByRank, true, asRedis)},
	{"zrangebyscore", -4, ReadOnly | SortedSet, 1, 1, 1, "Returns the members with scores in a range.",
		parseOldRange(command.ByScore, false, asRedis)},
	{"zrevrangebyscore", -4, ReadOnly | SortedSet, 1, 1, 1,
		"Returns the members with scores in a range, highest first.",
		parseOldRange(command.ByScore, true, asRedis)},
	{"zrangebylex", -4, ReadOnly | SortedSet, 1, 1, 1,
		"Returns the members in a lexicographical range.",
		parseOldRange(command.ByBytes, false, asRedis)},
	{"zrevrangebylex", -4, ReadOnly | SortedSet, 1, 1, 1,
		"Returns the members in a lexicographical range, in reverse order.",
		parseOldRange(command.ByBytes, true, asRedis)},
	{"zrangestore", -5, add | SortedSet, 1, 2, 1,
		"Stores members by rank, score or lexicographical range.",
		parseRangeStore(asRedis)},
	{"zremrangebyrank", 4, Write | SortedSet, 1, 1, 1, "Removes members by rank.",
		parseCut(command.ByRank, asRedis)},
	{"zremrangebyscore", 4, Write | SortedSet, 1, 1, 1, "Removes the members with scores in a range.",
		parseCut(command.ByScore, asRedis)},
	{"zremrangebylex", 4, Write | SortedSet, 1, 1, 1,
		"Removes the members in a lexicographical range.",
		parseCut(command.ByBytes, asRedis)},
	{"zpopmin", -2, write | SortedSet, 1, 1, 1, "Pops the members with the lowest scores.",
		parseSortedPop(false)},
	{"zpopmax", -2, write | SortedSet, 1, 1, 1, "Pops the members with the highest scores.",
		parseSortedPop(true)},
	{"zmpop", -4, Write | SortedSet | Counted, 0, 0, 0,
		"Pops members from the first sorted set that is not empty.", parseSortedMultiPop},
}

// boundSyntax selects how the bounds of a score range are parsed.
type boundSyntax bool

const (
	// asRedis accepts whatever C's strtod accepts, as Redis does.
	asRedis boundSyntax = false
	// beforeV5 is for scripts before machine version 5. It parses a bound like any other number, and
	// so rejects one that is empty or contains spaces or a NUL.
	beforeV5 boundSyntax = true
)

// earlierRanges holds the parsers that differ in scripts before machine version 5.
var earlierRanges = map[string]parser{
	"zcount":           parseSpanCount(command.ByScore, beforeV5),
	"zrange":           parseRange(beforeV5),
	"zrangebyscore":    parseOldRange(command.ByScore, false, beforeV5),
	"zrevrangebyscore": parseOldRange(command.ByScore, true, beforeV5),
	"zrangestore":      parseRangeStore(beforeV5),
	"zremrangebyscore": parseCut(command.ByScore, beforeV5),
}

// parseScore parses a score. It rejects NaN and values outside the range of a float64.
func parseScore(text []byte) (command.Score, error) {
	score, err := parseDouble(text)
	if err != nil {
		return 0, errNotFloat
	}
	return score, nil
}

// parseDouble parses a number as C's strtod does. On overflow it returns an infinity and
// strconv.ErrRange.
func parseDouble(text []byte) (command.Score, error) {
	number := string(text)
	if strings.Contains(number, "0x") && !strings.Contains(number, "p") {
		number += "p0" // the exponent is optional in C
	}
	score, err := strconv.ParseFloat(number, 64)
	if math.IsNaN(score) || strings.Contains(number, "_") {
		return 0, errNotFloat
	}
	return command.Score(score), err
}

// parseSortedAdd parses ZADD key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...].
func parseSortedAdd(at scope, argv [][]byte) (command.Op, error) {
	op := command.SortedAdd{}
	next, nx, xx, gt, lt, changed, increases := 2, false, false, false, false, false, false
options:
	for ; next < len(argv); next++ {
		switch lower(argv[next]) {
		case "nx":
			nx, op.Condition = true, command.IfAbsent
		case "xx":
			xx, op.Condition = true, command.IfPresent
		case "gt":
			gt, op.Only = true, command.IfGreater
		case "lt":
			lt, op.Only = true, command.IfLess
		case "ch":
			changed, op.Reply = true, command.SortedReplyChanged
		case "incr":
			increases = true
		default:
			break options
		}
	}
	pairs := argv[next:]
	switch {
	case len(pairs) == 0 || len(pairs)%2 != 0:
		return nil, errSyntax
	case nx && xx:
		return nil, problemf("XX and NX options at the same time are not compatible")
	case gt && nx, lt && nx, gt && lt:
		return nil, problemf("GT, LT, and/or NX options at the same time are not compatible")
	case increases && len(pairs) > 2:
		return nil, problemf("INCR option supports a single increment-element pair")
	case increases:
		op.Reply = command.SortedReplyScore
	case changed:
		op.Reply = command.SortedReplyChanged
	}
	return finishSortedAdd(at, argv[1], op, pairs)
}

func parseScoreBy(at scope, argv [][]byte) (command.Op, error) {
	op := command.SortedAdd{Reply: command.SortedReplyScore}
	return finishSortedAdd(at, argv[1], op, argv[2:])
}

func finishSortedAdd(
	at scope,
	key []byte,
	op command.SortedAdd,
	pairs [][]byte,
) (command.Op, error) {
	if err := at.checkCount("members", len(pairs)/2); err != nil {
		return nil, err
	}
	op.Members = make([]command.ScoredMember, len(pairs)/2)
	for i := range op.Members {
		score, err := parseScore(pairs[2*i])
		if err == nil {
			err = checkValue(pairs[2*i+1])
		}
		if err != nil {
			return nil, err
		}
		op.Members[i] = command.ScoredMember{Score: score, Member: pairs[2*i+1]}
	}
	var err error
	op.Name, err = name(at, key)
	return op, err
}

func parseRank(word string, reverse bool) parser {
	return func(at scope, argv [][]byte) (command.Op, error) {
		if len(argv) > 4 || len(argv) == 4 && lower(argv[3]) != "withscore" {
			return nil, errArity(word)
		}
		key, err := name(at, argv[1])
		if err != nil {
			return nil, err
		}
		op := command.SortedRank{Name: key, Member: argv[2], Reverse: reverse, Score: len(argv) == 4}
		return op, checkValue(argv[2])
	}
}

// parseBound parses one bound of a range.
func parseBound(
	by command.SortedBy, ends boundSyntax, text []byte,
) (bound command.Bound, err error) {
	switch by {
	case command.ByRank:
		bound.Rank, err = parseInteger(text)
		return bound, err
	case command.ByBytes:
		return parseTextBound(text)
	}
	if len(text) > 0 && text[0] == '(' {
		bound.Open, text = true, text[1:]
	}
	read := parseScoreBound
	if ends == beforeV5 {
		read = parseDouble
	}
	if bound.Score, err = read(text); err != nil && !errors.Is(err, strconv.ErrRange) {
		return bound, problemf("min or max is not a float")
	}
	return bound, nil
}

// parseScoreBound parses a score bound as Redis does with strtod: leading spaces are allowed, a NUL
// ends the number, and an empty string is 0.
func parseScoreBound(text []byte) (command.Score, error) {
	if text, _, _ = bytes.Cut(text, []byte{0}); len(text) == 0 {
		return 0, nil
	}
	return parseDouble(bytes.TrimLeft(text, " \t\n\v\f\r"))
}

func parseTextBound(text []byte) (bound command.Bound, err error) {
	switch {
	case len(text) == 1 && text[0] == '-':
		bound.Beyond = -1
	case len(text) == 1 && text[0] == '+':
		bound.Beyond = 1
	case len(text) > 0 && (text[0] == '(' || text[0] == '['):
		bound.Open, bound.Bytes = text[0] == '(', text[1:]
		return bound, checkValue(bound.Bytes)
	default:
		return bound, problemf("min or max not valid string range item")
	}
	return bound, nil
}

// parseSpan parses both bounds. In reverse order, score and lexicographical ranges start with the
// upper bound.
func parseSpan(
	by command.SortedBy, reverse bool, read boundSyntax, ends [][]byte,
) (command.Span, error) {
	span := command.Span{By: by, Reverse: reverse, Count: -1}
	var err error
	if span.Min, err = parseBound(by, read, ends[0]); err != nil {
		return span, err
	}
	if span.Max, err = parseBound(by, read, ends[1]); err != nil {
		return span, err
	}
	if reverse && by != command.ByRank {
		span.Min, span.Max = span.Max, span.Min
	}
	return span, nil
}

func parseSpanCount(by command.SortedBy, ends boundSyntax) parser {
	return func(at scope, argv [][]byte) (command.Op, error) {
		span, err := parseSpan(by, false, ends, argv[2:])
		if err != nil {
			return nil, err
		}
		key, err := name(at, argv[1])
		return command.SortedRange{Name: key, Span: span, Counted: true}, err
	}
}

func parseCut(by command.SortedBy, ends boundSyntax) parser {
	return func(at scope, argv [][]byte) (command.Op, error) {
		span, err := parseSpan(by, false, ends, argv[2:])
		if err != nil {
			return nil, err
		}
		key, err := name(at, argv[1])
		return command.SortedCut{Name: key, Span: span}, err
	}
}

// rangeOptions are the options that may follow the bounds of a range.
type rangeOptions struct {
	by            command.SortedBy
	reverse       bool
	limited       bool
	offset, count int64
	scores        bool
	ends          boundSyntax
}

// take parses the options. If old is set, the command's name already determines the type of range.
func (o *rangeOptions) take(options [][]byte, old bool) error {
	for i := 0; i < len(options); i++ {
		switch word := lower(options[i]); {
		case word == "withscores":
			o.scores = true
		case word == "limit" && i+2 < len(options):
			var err error
			if o.offset, err = parseInteger(options[i+1]); err != nil {
				return err
			}
			if o.count, err = parseInteger(options[i+2]); err != nil {
				return err
			}
			o.limited = true
			i += 2
		case word == "rev" && !old:
			o.reverse = true
		case word == "byscore" && !old:
			o.by = command.ByScore
		case word == "bylex" && !old:
			o.by = command.ByBytes
		default:
			return errSyntax
		}
	}
	switch {
	case o.limited && o.count != -1 && o.by == command.ByRank:
		return problemf("syntax error, LIMIT is only supported in combination with either BYSCORE " +
			"or BYLEX")
	case o.scores && o.by == command.ByBytes:
		return problemf("syntax error, WITHSCORES not supported in combination with BYLEX")
	}
	return nil
}

func (o *rangeOptions) span(ends [][]byte) (command.Span, error) {
	span, err := parseSpan(o.by, o.reverse, o.ends, ends)
	if o.limited {
		span.Offset, span.Count = o.offset, o.count
	}
	return span, err
}

// parseRange parses ZRANGE key min max [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES].
func parseRange(ends boundSyntax) parser {
	return func(at scope, argv [][]byte) (command.Op, error) {
		return rangeWith(rangeOptions{ends: ends}, false, at, argv)
	}
}

func parseOldRange(by command.SortedBy, reverse bool, ends boundSyntax) parser {
	return func(at scope, argv [][]byte) (command.Op, error) {
		options := rangeOptions{by: by, reverse: reverse, ends: ends}
		return rangeWith(options, true, at, argv)
	}
}

func rangeWith(
	options rangeOptions,
	old bool,
	at scope,
	argv [][]byte,
) (command.Op, error) {
	if err := options.take(argv[4:], old); err != nil {
		return nil, err
	}
	span, err := options.span(argv[2:4])
	if err != nil {
		return nil, err
	}
	key, err := name(at, argv[1])
	return command.SortedRange{Name: key, Span: span, Scores: options.scores}, err
}

func parseRangeStore(ends boundSyntax) parser {
	return func(at scope, argv [][]byte) (command.Op, error) {
		return storeRange(rangeOptions{ends: ends}, at, argv)
	}
}

func storeRange(options rangeOptions, at scope, argv [][]byte) (command.Op, error) {
	if err := options.take(argv[5:], false); err != nil {
		return nil, err
	}
	if options.scores {
		return nil, errSyntax
	}
	span, err := options.span(argv[3:5])
	if err != nil {
		return nil, err
	}
	keys, err := names(at, argv[1:3])
	if err != nil {
		return nil, err
	}
	return command.SortedStore{To: keys[0], From: keys[1], Span: span}, nil
}

func parseSortedPop(highest bool) parser {
	return func(at scope, argv [][]byte) (command.Op, error) {
		key, err := name(at, argv[1])
		op := command.SortedPop{Names: []command.Name{key}, Max: highest, Count: 1}
		switch {
		case err != nil:
			return nil, err
		case len(argv) > 3:
			return nil, errSyntax
		case len(argv) == 3:
			op.Reply = command.PopMany
			op.Count, err = parseAmount(argv[2])
		}
		return op, err
	}
}

// parseSortedMultiPop parses ZMPOP numkeys key [key ...] MIN | MAX [COUNT n].
func parseSortedMultiPop(at scope, argv [][]byte) (command.Op, error) {
	keys, highest, count, err := parsePopFrom(at, argv[1:], "min", "max")
	if err != nil {
		return nil, err
	}
	return command.SortedPop{
		Names: keys, Max: highest, Count: count, Reply: command.PopNamed,
	}, nil
}
