package command

// Kind numbers the commands in the log. Kinds are append-only and never reused; fsm/DESIGN.md lists
// the ranges that are reserved for what comes later.
type Kind uint16

// The kinds, by family.
const (
	// 1-15: the machine's own housekeeping, proposed by the leader.
	KindTick        Kind = 1
	KindExpire      Kind = 2
	KindClockOffset Kind = 3
	KindIdentity    Kind = 4
	KindSetting     Kind = 5

	// 16-31: sessions.
	KindSessionOpen      Kind = 16
	KindSessionKeepAlive Kind = 17
	KindSessionClose     Kind = 18

	// 32-47: native exclusive locks.
	KindLockAcquire Kind = 32
	KindLockRenew   Kind = 33
	KindLockRelease Kind = 34
	KindLockCancel  Kind = 35

	// 64-127: Redis strings and keys.
	KindSet          Kind = 64
	KindGet          Kind = 65
	KindGetDelete    Kind = 66
	KindGetExpire    Kind = 67
	KindGetRange     Kind = 68
	KindLength       Kind = 69
	KindMultiGet     Kind = 70
	KindMultiSet     Kind = 71
	KindIncrement    Kind = 72
	KindIncrementBy  Kind = 73 // by a floating-point number
	KindDelete       Kind = 74
	KindDeleteIf     Kind = 75
	KindExists       Kind = 76
	KindType         Kind = 77
	KindExpireKey    Kind = 78
	KindTimeToLive   Kind = 79
	KindPersist      Kind = 80
	KindScan         Kind = 81
	KindKeys         Kind = 82
	KindDatabaseSize Kind = 83
	KindTime         Kind = 84
	KindFence        Kind = 85
	KindRevisions    Kind = 86
	KindGetRefused   Kind = 87
	KindSetOwned     Kind = 88
	KindRename       Kind = 120

	// 192-255: collections.
	KindCollectionSize     Kind = 192
	KindMembers            Kind = 193
	KindMemberRemove       Kind = 194
	KindMemberList         Kind = 195
	KindMemberScan         Kind = 196
	KindMemberRandom       Kind = 197
	KindHashSet            Kind = 208
	KindHashIncrement      Kind = 209
	KindHashIncrementBy    Kind = 210 // by a floating-point number
	KindListPush           Kind = 216
	KindListPop            Kind = 217
	KindListMove           Kind = 218
	KindListRange          Kind = 219
	KindListPosition       Kind = 220
	KindListSet            Kind = 221
	KindListInsert         Kind = 222
	KindListRemove         Kind = 223
	KindListTrim           Kind = 224
	KindSetAdd             Kind = 232
	KindSetPop             Kind = 233
	KindSetMove            Kind = 234
	KindSetCombine         Kind = 235
	KindSetStore           Kind = 236
	KindSortedAdd          Kind = 240
	KindSortedRange        Kind = 241
	KindSortedRank         Kind = 242
	KindSortedCut          Kind = 243
	KindSortedStore        Kind = 244
	KindSortedPop          Kind = 245
	KindSortedCombine      Kind = 246
	KindSortedCombineStore Kind = 247

	// 320-351: messages.
	KindPublish Kind = 320

	lastRedisKind Kind = 351 // of the ranges for what Redis clients send

	// 128-143: several commands as one.
	KindTransaction  Kind = 128
	KindScript       Kind = 129
	KindScriptLoad   Kind = 130
	KindScriptSource Kind = 131
	KindScriptExists Kind = 132
	KindScriptFlush  Kind = 133
	KindConfined     Kind = 134
	KindRestricted   Kind = 135
	KindScriptCache  Kind = 136
)

// Op is one typed command. The implementations are the structs of this package, used by value.
type Op interface {
	// Kind is the op's number in the log.
	Kind() Kind
	// ReadOnly reports that the op changes nothing, so that it may be answered from a linearizable
	// read instead of an entry.
	ReadOnly() bool
}

// Sized is an Op whose bytes in an entry its names do not show.
type Sized interface {
	Op
	// Bytes is what its other fields take, at most. It costs no more than a look at each.
	Bytes() int
}

// Malformed stands for a command of a known kind whose payload does not decode. It answers an error
// on every machine alike.
type Malformed struct{ Of Kind }

// Kind implements Op: the kind that the command claimed to be.
func (m Malformed) Kind() Kind { return m.Of }

// ReadOnly implements Op.
func (Malformed) ReadOnly() bool { return false }
