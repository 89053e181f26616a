package script

import (
	"math"
	"math/bits"
	"strconv"
	"strings"
)

// libraryFunction is the type of implementation.run.
type libraryFunction = func(r *runner, line uint32, arguments []value) []value

// bitsArgument converts a number to 32 bits as LuaBitOp does. Adding 1.5 * 2^52 rounds the number
// to an integer and leaves that in the low bits of the sum.
func (r *runner) bitsArgument(line uint32, name string, arguments []value, position int) uint32 {
	return uint32(doubleBits(r.numberArgument(line, name, arguments, position) + (3 << 51)))
}

// doubleBits is math.Float64bits with one NaN, the one that x86-64 produces. The sign and the
// payload of a NaN differ between processors.
func doubleBits(number float64) uint64 {
	if math.IsNaN(number) {
		return 0xfff8 << 48
	}
	return math.Float64bits(number)
}

func (r *runner) bitsResult(result uint32) []value {
	return r.one(numberOf(float64(int32(result))))
}

func bitUnary(name string, apply func(uint32) uint32) libraryFunction {
	return func(r *runner, line uint32, arguments []value) []value {
		return r.bitsResult(apply(r.bitsArgument(line, name, arguments, 0)))
	}
}

func bitFold(name string, apply func(a, b uint32) uint32) libraryFunction {
	return func(r *runner, line uint32, arguments []value) []value {
		result := r.bitsArgument(line, name, arguments, 0)
		for i := len(arguments) - 1; i > 0; i-- { // the order decides which bad argument is named
			result = apply(result, r.bitsArgument(line, name, arguments, i))
		}
		return r.bitsResult(result)
	}
}

func bitShift(name string, apply func(a uint32, count int) uint32) libraryFunction {
	return func(r *runner, line uint32, arguments []value) []value {
		operand := r.bitsArgument(line, name, arguments, 0)
		return r.bitsResult(apply(operand, int(r.bitsArgument(line, name, arguments, 1)&31)))
	}
}

func shiftSigned(a uint32, count int) uint32 { return uint32(int32(a) >> count) }
func rotateRight(a uint32, count int) uint32 { return bits.RotateLeft32(a, -count) }

// bitToHex returns up to eight digits, in upper case if their number is negative.
func bitToHex(r *runner, line uint32, arguments []value) []value {
	number, count := r.bitsArgument(line, "tohex", arguments, 0), int64(8)
	if len(arguments) > 1 {
		count = int64(int32(r.bitsArgument(line, "tohex", arguments, 1)))
	}
	r.step(stepsPerConversion)
	digits := strconv.FormatUint(1<<32|uint64(number), 16) // the extra bit keeps leading zeros
	if count < 0 {
		count, digits = -count, strings.ToUpper(digits)
	}
	r.take(len(digits))
	return r.one(stringOf(digits[len(digits)-int(min(count, 8)):]))
}
