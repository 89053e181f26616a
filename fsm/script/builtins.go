package script

import "math/bits"

// Builtin numbers the library functions. The numbers are part of the log format and never reused; a new one needs a new format version, so that builds
// which do not know it stop instead of answering otherwise.
type Builtin uint32

// The library functions.
const (
	RedisCall              Builtin = 1
	RedisPCall             Builtin = 2
	RedisErrorReply        Builtin = 3
	RedisStatusReply       Builtin = 4
	RedisReplicateCommands Builtin = 5
	RedisLog               Builtin = 6
	RedisSHA1Hex           Builtin = 7

	ToNumber Builtin = 16
	ToString Builtin = 17
	TypeOf   Builtin = 18
	Unpack   Builtin = 19
	Error    Builtin = 20
	Assert   Builtin = 21
	Next     Builtin = 22 // with a key only from machine version 8 on

	StringSub     Builtin = 32
	StringLen     Builtin = 33
	StringLower   Builtin = 34
	StringUpper   Builtin = 35
	StringFormat  Builtin = 36
	StringRep     Builtin = 37
	StringReverse Builtin = 38

	TableInsert Builtin = 48
	TableRemove Builtin = 49
	TableConcat Builtin = 50
	TableGetN   Builtin = 51

	MathFloor Builtin = 64
	MathCeil  Builtin = 65
	MathMax   Builtin = 66
	MathMin   Builtin = 67
	MathAbs   Builtin = 68

	// Those from here on came with format version 2.
	JSONEncode Builtin = 80
	JSONDecode Builtin = 81
	JSONNull   Builtin = 82 // a value, not a function

	MsgpackPack        Builtin = 96
	MsgpackUnpack      Builtin = 97
	MsgpackUnpackOne   Builtin = 98
	MsgpackUnpackLimit Builtin = 99

	// Those from here on are for extended programs; see extendedLibrary.
	firstExtended Builtin = 128
	ipairsNext    Builtin = 133
	lastBuiltin   Builtin = 255
)

// Extended reports whether only an extended program may name the function.
func (b Builtin) Extended() bool { return b >= firstExtended }

// implementation is how a builtin is named in programs and in error texts, and what it does.
type implementation struct {
	id   Builtin
	name string
	run  func(r *runner, line uint32, arguments []value) []value
}

// library lists every implementation. It is filled by init, because implementations reach the tables through the runner.
var library []implementation

// The library by number and by full name.
var (
	builtins       [lastBuiltin + 1]implementation
	builtinsByName = map[string]Builtin{}
)

func init() {
	library = []implementation{
		{RedisCall, "redis.call", redisCall},
		{RedisPCall, "redis.pcall", redisPCall},
		{RedisErrorReply, "redis.error_reply", redisErrorReply},
		{RedisStatusReply, "redis.status_reply", redisStatusReply},
		{RedisReplicateCommands, "redis.replicate_commands", redisReplicateCommands},
		{RedisLog, "redis.log", redisLog},
		{RedisSHA1Hex, "redis.sha1hex", redisSHA1Hex},
		{ToNumber, "tonumber", toNumberBuiltin},
		{ToString, "tostring", toStringBuiltin},
		{TypeOf, "type", typeBuiltin},
		{Unpack, "unpack", unpackBuiltin},
		{Error, "error", errorBuiltin},
		{Assert, "assert", assertBuiltin},
		{Next, "next", nextBuiltin},
		{StringSub, "string.sub", stringSub},
		{StringLen, "string.len", stringLen},
		{StringLower, "string.lower", stringLower},
		{StringUpper, "string.upper", stringUpper},
		{StringFormat, "string.format", stringFormat},
		{StringRep, "string.rep", stringRep},
		{StringReverse, "string.reverse", stringReverse},
		{TableInsert, "table.insert", tableInsert},
		{TableRemove, "table.remove", tableRemove},
		{TableConcat, "table.concat", tableConcat},
		{TableGetN, "table.getn", tableGetN},
		{MathFloor, "math.floor", mathFloor},
		{MathCeil, "math.ceil", mathCeil},
		{MathMax, "math.max", mathMax},
		{MathMin, "math.min", mathMin},
		{MathAbs, "math.abs", mathAbs},
		{JSONEncode, "cjson.encode", jsonEncode},
		{JSONDecode, "cjson.decode", jsonDecode},
		{JSONNull, "cjson.null", callNull},
		{MsgpackPack, "cmsgpack.pack", msgpackPack},
		{MsgpackUnpack, "cmsgpack.unpack", msgpackUnpack},
		{MsgpackUnpackOne, "cmsgpack.unpack_one", msgpackUnpackOne},
		{MsgpackUnpackLimit, "cmsgpack.unpack_limit", msgpackUnpackLimit},
	}
	library = append(library, extendedLibrary()...)
	for _, each := range library {
		builtins[each.id] = each
		builtinsByName[each.name] = each.id
	}
}

// extendedLibrary lists the functions that came with format version 3. Their numbers are part of
// the log format too.
func extendedLibrary() []implementation {
	return []implementation{
		{128, "pcall", pcallBuiltin},
		{129, "xpcall", xpcallBuiltin},
		{130, "select", selectBuiltin},
		{131, "pairs", pairsBuiltin},
		{132, "ipairs", ipairsBuiltin},
		{ipairsNext, "(iterator of ipairs)", ipairsNextBuiltin},
		{134, "rawequal", rawEqual},
		{135, "rawget", rawGet},
		{136, "rawset", rawSet},

		{144, "string.find", stringFind},
		{145, "string.match", stringMatch},
		{146, "string.gmatch", stringGMatch},
		{147, "string.gsub", stringGSub},
		{148, "string.byte", stringByte},
		{149, "string.char", stringChar},

		{160, "table.sort", tableSort},
		{161, "table.maxn", tableMaxN},

		{168, "math.pow", mathPow},
		{169, "math.sqrt", mathSqrt},
		{170, "math.fmod", mathFMod},
		{171, "math.modf", mathModF},

		{184, "struct.pack", structPack},
		{185, "struct.unpack", structUnpack},
		{186, "struct.size", structSize},

		{192, "bit.tobit", bitUnary("tobit", func(a uint32) uint32 { return a })},
		{193, "bit.bnot", bitUnary("bnot", func(a uint32) uint32 { return ^a })},
		{194, "bit.bswap", bitUnary("bswap", bits.ReverseBytes32)},
		{195, "bit.band", bitFold("band", func(a, b uint32) uint32 { return a & b })},
		{196, "bit.bor", bitFold("bor", func(a, b uint32) uint32 { return a | b })},
		{197, "bit.bxor", bitFold("bxor", func(a, b uint32) uint32 { return a ^ b })},
		{198, "bit.lshift", bitShift("lshift", func(a uint32, n int) uint32 { return a << n })},
		{199, "bit.rshift", bitShift("rshift", func(a uint32, n int) uint32 { return a >> n })},
		{200, "bit.arshift", bitShift("arshift", shiftSigned)},
		{201, "bit.rol", bitShift("rol", bits.RotateLeft32)},
		{202, "bit.ror", bitShift("ror", rotateRight)},
		{203, "bit.tohex", bitToHex},
	}
}

// callNull refuses a call of cjson.null.
func callNull(r *runner, line uint32, _ []value) []value {
	r.raise(line, "attempt to call field 'null' (a userdata value)")
	return nil
}

// LookupBuiltin finds a library function by its full name, such as "redis.call" or "tonumber".
func LookupBuiltin(name string) (Builtin, bool) {
	id, found := builtinsByName[name]
	return id, found
}
