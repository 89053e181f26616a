package fsm

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/coordd/coordd/fsm/command"
)

// These limits bound the work of a fingerprint. A collection above either is identified by its
// revision, which every write changes. They and the hash are part of machine version 14.
const (
	maxFingerprintElements = 20_000
	maxFingerprintBytes    = 4 << 20
)

// forceUnlockIf is forceUnlock for the holders that an operator has seen.
func (e *effects) forceUnlockIf(op command.ForceUnlockIf) command.Reply {
	return e.forceHolders(op.Unlock, &op.Fingerprint)
}

func (v *view) readFingerprint(op command.LockFingerprint) command.Reply {
	if problem := v.s.checkName(op.Name); problem != nil {
		return *problem
	}
	return text(v.computeFingerprint(keyOf(command.Name{Key: op.Name})).String())
}

// computeFingerprint hashes the identity of each holder of a name. The name's token is not enough,
// because readers share one, and a collection keeps its token when its members change.
func (v *view) computeFingerprint(key nameKey) command.Fingerprint {
	f := command.Fingerprint{Hash: key.hash}
	if record := v.look(key.name()); record.isRedis() {
		f.Hash = extendHash(f.Hash, uint64(record.token), v.hashElements(record))
		return f
	}
	if _, mark, marked := v.s.markNamed(key.key); marked {
		f.Hash = extendHash(f.Hash, mark.deadline.revision, 0)
	}
	v.s.eachHolder(key, func(id command.WaiterID, a acquireRecord) bool {
		if v.s.occupiesNames(a) {
			f.Newest, f.Hash = id, extendHash(f.Hash, id.Index, uint64(id.Offset))
		}
		return true
	})
	return f
}

// occupiesNames reports whether an acquire is a hold or a reservation now. The result does not
// depend on whether an expiry has been applied, so a read and a later command agree.
func (s *reader) occupiesNames(a acquireRecord) bool {
	end, _, ended := s.endOf(a)
	if ended && a.stage == stageHeld {
		until, _ := a.keptUntil(end, s.outages)
		return until > s.now
	}
	return !ended
}

// hashElements hashes the elements of a collection, and returns 0 for a string. Members count with
// their tokens and not their values, because renewals change scores and hold counts.
func (v *view) hashElements(record nameRecord) (hash uint64) {
	size := 0
	switch {
	case !record.isCollection():
		return 0
	case record.parts.size > maxFingerprintElements:
		return record.revision
	case record.holding == holding(command.List):
		v.s.eachItem(record.parts, 0, int(record.parts.size), func(key itemKey, item []byte) bool {
			hash = extendHash(hash, uint64(key.position), xxhash.Sum64(item))
			size += len(item)
			return size <= maxFingerprintBytes && v.visit(1)
		})
	default:
		v.eachMember(memberKey{collection: record.parts.id}, func(key memberKey, m memberRecord) bool {
			hash = extendHash(hash, key.hash, uint64(m.token))
			return true
		})
	}
	if size > maxFingerprintBytes {
		return record.revision
	}
	return hash
}

func extendHash(hash, a, b uint64) uint64 {
	var data [24]byte
	binary.LittleEndian.PutUint64(data[0:], hash)
	binary.LittleEndian.PutUint64(data[8:], a)
	binary.LittleEndian.PutUint64(data[16:], b)
	return xxhash.Sum64(data[:])
}
