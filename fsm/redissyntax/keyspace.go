package redissyntax

import "github.com/coordd/coordd/fsm/command"

func parseDelete(at scope, argv [][]byte) (command.Op, error) {
	keys, err := names(at, argv[1:])
	if err != nil {
		return nil, err
	}
	return command.Delete{Names: keys}, nil
}

// parseDeleteIf reads DELEX key [IFEQ value | IFNE value]. Conditions on digests, which later Redis versions know, are not supported.
func parseDeleteIf(at scope, argv [][]byte) (command.Op, error) {
	switch len(argv) {
	case 2:
		return deleteIf(at, argv[1], command.Always, nil)
	case 4:
		switch lower(argv[2]) {
		case "ifeq":
			return deleteIf(at, argv[1], command.IfEqual, argv[3])
		case "ifne":
			return deleteIf(at, argv[1], command.IfNotEqual, argv[3])
		}
		return nil, errSyntax
	}
	return nil, errArity("delex")
}

func parseDeleteIfEqual(at scope, argv [][]byte) (command.Op, error) {
	return deleteIf(at, argv[1], command.IfEqual, argv[2])
}

func deleteIf(
	at scope, key []byte, condition command.Condition, operand []byte,
) (command.Op, error) {
	checked, err := name(at, key)
	if err != nil {
		return nil, err
	}
	if err = checkValue(operand); err != nil {
		return nil, err
	}
	return command.DeleteIf{Name: checked, Condition: condition, Operand: operand}, nil
}

func parseExists(at scope, argv [][]byte) (command.Op, error) {
	keys, err := names(at, argv[1:])
	if err != nil {
		return nil, err
	}
	return command.Exists{Names: keys}, nil
}

func parseType(at scope, argv [][]byte) (command.Op, error) {
	key, err := name(at, argv[1])
	if err != nil {
		return nil, err
	}
	return command.Type{Name: key}, nil
}

// parseTimeToLive makes the parser of TTL, PTTL, EXPIRETIME or PEXPIRETIME.
func parseTimeToLive(form command.TimeToLiveForm) func(scope, [][]byte) (command.Op, error) {
	return func(at scope, argv [][]byte) (command.Op, error) {
		key, err := name(at, argv[1])
		if err != nil {
			return nil, err
		}
		return command.TimeToLive{Name: key, Form: form}, nil
	}
}

func parsePersist(at scope, argv [][]byte) (command.Op, error) {
	key, err := name(at, argv[1])
	if err != nil {
		return nil, err
	}
	return command.Persist{Name: key}, nil
}

const defaultScanCount = 10

// parseScan reads SCAN cursor [MATCH pattern] [COUNT n] [TYPE name].
func parseScan(at scope, argv [][]byte) (command.Op, error) {
	cursor, err := parseCursor(argv[1])
	if err != nil {
		return nil, err
	}
	op := command.Scan{Database: at.database, Cursor: cursor, Count: defaultScanCount}
	for i := 2; i < len(argv); i += 2 {
		if i+1 == len(argv) {
			return nil, errSyntax
		}
		if err := takeScanOption(&op, lower(argv[i]), argv[i+1]); err != nil {
			return nil, err
		}
	}
	return op, nil
}

func takeScanOption(op *command.Scan, option string, value []byte) error {
	switch option {
	case "count":
		count, err := parseInteger(value)
		if err != nil {
			return err
		}
		if count < 1 {
			return errSyntax
		}
		op.Count = min(count, command.MaxScanCount)
	case "match":
		op.Match = string(value)
		return checkPattern(value)
	case "type":
		op.OfType = lower(value)
		return checkPattern(value)
	default:
		return errSyntax
	}
	return nil
}

func parseKeys(at scope, argv [][]byte) (command.Op, error) {
	if err := checkPattern(argv[1]); err != nil {
		return nil, err
	}
	return command.Keys{Database: at.database, Match: string(argv[1])}, nil
}

func parseDatabaseSize(at scope, _ [][]byte) (command.Op, error) {
	return command.DatabaseSize{Database: at.database}, nil
}

func parseTime(scope, [][]byte) (command.Op, error) { return command.Time{}, nil }

// parseFence reads FENCE key [value].
func parseFence(at scope, argv [][]byte) (command.Op, error) {
	if len(argv) > 3 {
		return nil, errArity("fence")
	}
	key, err := name(at, argv[1])
	if err != nil {
		return nil, err
	}
	op := command.Fence{Name: key}
	if len(argv) == 3 {
		op.HasValue, op.Value = true, argv[2]
		if err := checkValue(op.Value); err != nil {
			return nil, err
		}
	}
	return op, nil
}
