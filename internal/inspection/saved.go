package inspection

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/gob"
	"errors"
	"fmt"
	"slices"

	"github.com/coordd/coordd/fsm/command"
)

// Saved records are savedMagic, a gob stream, and the XXH64 of both. The stream has a savedHead,
// followed by one []savedHold for each block of the history. Fields may be added, but not renamed.
const (
	savedMagic = "coordd holds 1\n"
	// MaxSavedBytes limits the result of Save. Each record has its own copy of a client's texts.
	MaxSavedBytes = 64 << 20
)

type savedHead struct {
	Owner        string
	Index        uint64
	Now, Since   command.Instant
	Missed       command.Token
	Clock        Clock
	Records      []savedRecord
	Tallies      tallies
	Blocks       int
	Reservations []EndedReservation

	Evicted, EvictedLosses, Unlisted [partitions]command.Instant
}

type savedRecord struct {
	Overrun            Overrun
	Evidence           evidence
	Stage              stage
	Indexed, InSession bool
}

type savedHold struct {
	Name     []byte
	Database uint8
	Hold     PastHold
	Used     uint8
}

// Save encodes the records, or returns nil if no entry has followed the start or a snapshot.
// owner identifies the log that they belong to. The holds that ended normally are the bulk of a
// busy node's records, so they are only counted unless all is set.
func (h *Holds) Save(owner string, all bool) ([]byte, error) {
	head, blocks, normal := h.copyForSave()
	if head == nil {
		return nil, nil
	}
	if all {
		blocks, normal = append(blocks, normal...), nil
	}
	for i := range normal {
		evicted := &head.Evicted[normal[i].class.partition()]
		*evicted = max(*evicted, head.Tallies.addBlock(&normal[i]))
	}
	head.Owner, head.Blocks = owner, len(blocks)
	buffer := bytes.NewBufferString(savedMagic)
	encoder := gob.NewEncoder(buffer)
	err := encoder.Encode(head)
	var holds []savedHold
	for _, b := range blocks {
		holds = holds[:0]
		for i := range b.rows {
			r := &b.rows[i]
			holds = append(holds, savedHold{b.text(r, textName), r.database, b.hold(r), r.used})
		}
		err = cmp.Or(err, encoder.Encode(holds))
	}
	data := binary.BigEndian.AppendUint64(buffer.Bytes(), hashBytes(buffer.Bytes()))
	switch {
	case err != nil:
		return nil, err
	case len(data) <= MaxSavedBytes:
		return data, nil
	case all:
		return h.Save(owner, false)
	}
	return nil, fmt.Errorf("the records have %d bytes; the limit is %d", len(data), MaxSavedBytes)
}

func (h *Holds) copyForSave() (head *savedHead, losses, normal []block) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.replaying || h.since == 0 {
		return nil, nil, nil
	}
	head = &savedHead{
		Index: h.index, Now: h.now, Since: h.since, Missed: h.missed, Clock: h.clock,
		Tallies: h.tallies.clone(), Evicted: h.history.evicted, EvictedLosses: h.losses.evicted,
		Unlisted: h.unlisted, Records: make([]savedRecord, 0, len(h.records.byName)),
		Reservations: slices.Clone(h.reservations.list),
	}
	for i := range h.records.queues {
		for r := range h.records.queues[i].all {
			saved := savedRecord{Overrun: r.clone(), Evidence: r.evidence, Stage: r.stage}
			saved.Overrun.Successors = h.withClients(slices.Clone(r.Successors))
			saved.Indexed = r.stage != stageOverrun || h.records.isIndexed(r)
			_, saved.InSession = h.records.bySession[r.Hold.Session][r]
			head.Records = append(head.Records, saved)
		}
	}
	return head, h.losses.all(), h.history.all()
}

// Load restores the result of Save, before the first entry. Apply then skips the entries that the
// records include. After an error, there are no records.
func (h *Holds) Load(owner string, data []byte) (err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("the records are inconsistent: %v", cause)
		}
		if err != nil {
			h.knowledge = knowledge{}
		}
	}()
	const sumBytes = 8
	end := len(data) - sumBytes
	if end < len(savedMagic) || hashBytes(data[:end]) != binary.BigEndian.Uint64(data[end:]) {
		return errors.New("the checksum does not match")
	}
	stream, known := bytes.CutPrefix(data[:end], []byte(savedMagic))
	if !known {
		return errors.New("the format is unknown")
	}
	decoder, head := gob.NewDecoder(bytes.NewReader(stream)), new(savedHead)
	if err := decoder.Decode(head); err != nil {
		return err
	}
	if head.Owner != owner {
		return fmt.Errorf("the records belong to %q", head.Owner)
	}
	h.knowledge = knowledge{
		index: head.Index, now: head.Now, replaying: true, since: head.Since, missed: head.Missed,
		clock: head.Clock, tallies: head.Tallies, unlisted: head.Unlisted,
	}
	h.history.evicted, h.losses.evicted = head.Evicted, head.EvictedLosses
	for _, ended := range head.Reservations {
		h.reservations.add(ended)
	}
	h.loadRecords(head.Records)
	return h.loadBlocks(decoder, head.Blocks)
}

func (h *Holds) loadRecords(records []savedRecord) {
	slices.SortStableFunc(records, func(a, b savedRecord) int {
		return cmp.Compare(a.Overrun.Hold.Token, b.Overrun.Hold.Token)
	})
	for i := range records {
		saved := &records[i]
		name := command.Name{Database: saved.Overrun.Database, Key: string(saved.Overrun.Name)}
		r := h.records.create(name, hashName(name))
		r.Overrun, r.evidence = saved.Overrun, saved.Evidence
		h.insert(r, saved.Stage)
		if saved.InSession {
			h.records.indexSession(r)
		}
		if !saved.Indexed {
			h.records.unindex(r)
		}
	}
	h.trim()
}

func (h *Holds) loadBlocks(decoder *gob.Decoder, blocks int) error {
	clients := map[Client]*Client{} // a block stores each client once
	for range blocks {
		var holds []savedHold
		if err := decoder.Decode(&holds); err != nil {
			return err
		}
		for i := range holds {
			saved := &holds[i]
			if client := saved.Hold.Client; client != nil {
				saved.Hold.Client = cmp.Or(clients[*client], client)
				clients[*client] = saved.Hold.Client
			}
			name := command.Name{Database: saved.Database, Key: string(saved.Name)}
			h.keep(classOf(name.Key), name, &saved.Hold, saved.Used)
		}
	}
	return nil
}
