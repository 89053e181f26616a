package redissyntax

import (
	"math"
	"slices"

	"github.com/coordd/coordd/fsm/command"
)

// Parsers that hashes, sets and sorted sets share.

type parser = func(at scope, argv [][]byte) (command.Op, error)

// checkCount checks the number of members, fields or items in one command.
func (at scope) checkCount(what string, count int) error {
	if count > at.maxElements {
		return errLimit("%d %s in one command are too many; the limit is %d",
			count, what, at.maxElements)
	}
	return nil
}

// elements checks each member or item against the value size limit. It returns a copy of the slice,
// because the argument slice is reused for the next request.
func (at scope) elements(what string, texts [][]byte) ([][]byte, error) {
	if err := at.checkCount(what, len(texts)); err != nil {
		return nil, err
	}
	for _, text := range texts {
		if err := checkValue(text); err != nil {
			return nil, err
		}
	}
	return slices.Clone(texts), nil
}

func parseSize(of command.Collection) parser {
	return func(at scope, argv [][]byte) (command.Op, error) {
		key, err := name(at, argv[1])
		return command.CollectionSize{Name: key, Type: of}, err
	}
}

// parseMember parses a command on one member, and parseMembers a command on several.
func parseMember(of command.Collection, form command.MemberForm) parser {
	return membersParser(command.Members{Type: of, Form: form})
}

func parseMembers(of command.Collection, form command.MemberForm) parser {
	return membersParser(command.Members{Type: of, Form: form, Many: true})
}

func membersParser(op command.Members) parser {
	return func(at scope, argv [][]byte) (command.Op, error) {
		op := op
		var err error
		if op.Name, err = name(at, argv[1]); err != nil {
			return nil, err
		}
		op.Members, err = at.elements("members", argv[2:])
		return op, err
	}
}

func parseMemberRemove(of command.Collection) parser {
	return func(at scope, argv [][]byte) (command.Op, error) {
		key, err := name(at, argv[1])
		if err != nil {
			return nil, err
		}
		members, err := at.elements("members", argv[2:])
		return command.MemberRemove{Name: key, Type: of, Members: members}, err
	}
}

func parseMemberList(of command.Collection, part command.MemberPart) parser {
	return func(at scope, argv [][]byte) (command.Op, error) {
		key, err := name(at, argv[1])
		return command.MemberList{Name: key, Type: of, Part: part}, err
	}
}

// parseMemberScan parses HSCAN key cursor [MATCH pattern] [COUNT n] [NOVALUES], and SSCAN and
// ZSCAN, which lack NOVALUES.
func parseMemberScan(of command.Collection) parser {
	return func(at scope, argv [][]byte) (command.Op, error) {
		key, err := name(at, argv[1])
		if err != nil {
			return nil, err
		}
		cursor, err := parseCursor(argv[2])
		if err != nil {
			return nil, err
		}
		scan := command.Scan{Count: defaultScanCount}
		op := command.MemberScan{Name: key, Type: of, Cursor: cursor}
		for i := 3; i < len(argv); i += 2 {
			option := lower(argv[i])
			if option == "novalues" && of == command.Hash {
				op.Bare = true
				i--
				continue
			}
			if i+1 == len(argv) || option == "type" {
				return nil, errSyntax
			}
			if err := takeScanOption(&scan, option, argv[i+1]); err != nil {
				return nil, err
			}
		}
		op.Match, op.Count = scan.Match, scan.Count
		return op, nil
	}
}

// parseMemberRandom parses HRANDFIELD key [count [WITHVALUES]], SRANDMEMBER and ZRANDMEMBER.
func parseMemberRandom(of command.Collection, pairs string) parser {
	return func(at scope, argv [][]byte) (command.Op, error) {
		key, err := name(at, argv[1])
		if err != nil {
			return nil, err
		}
		op := command.MemberRandom{Name: key, Type: of, Many: len(argv) > 2}
		if !op.Many {
			return op, nil
		}
		if op.Count, err = parseInteger(argv[2]); err != nil {
			return nil, err
		}
		if len(argv) > 4 || len(argv) == 4 && (pairs == "" || lower(argv[3]) != pairs) {
			return nil, errSyntax
		}
		op.Pairs = len(argv) == 4
		if op.Count == math.MinInt64 {
			return nil, errBeyond
		}
		if op.Count < -command.MaxScanCount {
			return nil, errLimit("%d members in one answer are too many; the limit is %d",
				-op.Count, command.MaxScanCount)
		}
		return op, nil
	}
}
