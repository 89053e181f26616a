package script

import (
	"math"
	"strconv"
	"strings"
)

// conversion holds the flags, width and precision of a string.format directive, as in C.
type conversion struct {
	left, plus, blank, alternate, zeros bool
	width, precision                    int // precision is -1 if absent
}

// verbatimLength is the length from which Lua copies a string unformatted if there is no precision.
const verbatimLength = 100

func readConversion(text string) conversion {
	rest := strings.TrimLeft(text, "-+ #0")
	flags := text[:len(text)-len(rest)]
	width, precision, hasPrecision := strings.Cut(rest, ".")
	c := conversion{
		left: strings.Contains(flags, "-"), plus: strings.Contains(flags, "+"),
		blank: strings.Contains(flags, " "), alternate: strings.Contains(flags, "#"),
		zeros: strings.Contains(flags, "0"), precision: -1,
	}
	c.width, _ = strconv.Atoi(width)
	if hasPrecision {
		c.precision, _ = strconv.Atoi(precision)
	}
	return c
}

// pad pads text to the width. Zeros go between the sign and the digits.
func (c conversion) pad(sign, text string) string {
	missing := max(0, c.width-len(sign)-len(text))
	switch {
	case c.left:
		return sign + text + strings.Repeat(" ", missing)
	case c.zeros:
		return sign + strings.Repeat("0", missing) + text
	}
	return strings.Repeat(" ", missing) + sign + text
}

func (c conversion) sign(negative bool) string {
	switch {
	case negative:
		return "-"
	case c.plus:
		return "+"
	case c.blank:
		return " "
	}
	return ""
}

// text formats a string. It counts bytes, not characters, and stops at a NUL byte.
func (c conversion) text(text string) string {
	if c.precision < 0 && len(text) >= verbatimLength {
		return text
	}
	if c.precision >= 0 {
		text = text[:min(len(text), c.precision)]
	}
	c.zeros = false
	return c.pad("", cString(text))
}

// digits applies the precision of an integer, which is its minimum number of digits.
func (c conversion) digits(sign, digits string) string {
	if c.precision >= 0 {
		c.zeros = false
		if digits == "0" {
			digits = ""
		}
		digits = strings.Repeat("0", max(0, c.precision-len(digits))) + digits
	}
	return c.pad(sign, digits)
}

func (c conversion) integer(number int64) string {
	magnitude := uint64(number)
	if number < 0 {
		magnitude = -magnitude
	}
	return c.digits(c.sign(number < 0), strconv.FormatUint(magnitude, 10))
}

func (c conversion) hexadecimal(number uint64, verb byte) string {
	digits, prefix := strconv.FormatUint(number, 16), ""
	if c.alternate && number != 0 {
		prefix = "0x"
	}
	if verb == 'X' {
		digits, prefix = strings.ToUpper(digits), strings.ToUpper(prefix)
	}
	return c.digits(prefix, digits)
}

func (c conversion) float(number float64) string {
	if math.IsInf(number, 0) || number != number {
		c.zeros = false
		text := formatNumber(number, 14)
		return c.pad(c.sign(text[0] == '-'), strings.TrimPrefix(text, "-"))
	}
	precision := c.precision
	if precision < 0 {
		precision = 6
	}
	text := strconv.FormatFloat(math.Abs(number), 'f', precision, 64)
	if c.alternate && precision == 0 {
		text += "."
	}
	return c.pad(c.sign(math.Signbit(number)), text)
}
