package command

// Stamp is what the start of an entry tells about time.
type Stamp struct {
	Term uint64
	Now  Instant
	// SetsOffset reports that the entry starts with ClockOffset.
	SetsOffset bool
	// OutagesMs is the total of an Outages that starts the entry or follows that op, and otherwise 0.
	OutagesMs int64
}

// ReadStamp reads the start of an entry, without checking the rest.
func ReadStamp(data []byte) (Stamp, error) {
	entry, _, rest, err := entryHead(data)
	if err != nil {
		return Stamp{}, err
	}
	stamp := Stamp{Term: entry.Term, Now: entry.Now}
	frame, after, err := readFrame(rest)
	if err == nil && frame.kind == KindClockOffset {
		stamp.SetsOffset, rest = true, after
		frame, _, err = readFrame(rest)
	}
	if err == nil && frame.kind == kindOutages {
		op, _, err := DecodeOp(rest)
		outages, _ := op.(Outages)
		stamp.OutagesMs = outages.TotalMilliseconds
		return stamp, err
	}
	return stamp, nil
}
