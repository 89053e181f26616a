package script

import (
	"math"
	"strconv"
	"strings"
)

// space is what C calls white space.
const space = " \t\n\v\f\r"

// ParseNumber reads a number as Lua 5.1 reads one in source text and in strings: decimal or hexadecimal, with white space around it. NaN is not taken.
func ParseNumber(text string) (float64, bool) { return parseNumber(text) }

func parseNumber(text string) (float64, bool) {
	body := strings.Trim(text, space)
	sign := ""
	if len(body) > 0 && (body[0] == '+' || body[0] == '-') {
		sign, body = body[:1], body[1:]
	}
	// ParseFloat refuses all else that Lua refuses, so a long text is not walked for that.
	switch {
	case body == "" || body[0] == '+' || body[0] == '-' || strings.Contains(body, "_") ||
		strings.EqualFold(body, "nan"):
		return 0, false
	case len(body) > 1 && strings.EqualFold(body[:2], "0x"):
		if !strings.Contains(body, "p") && !strings.Contains(body, "P") {
			body += "p0"
		}
	}
	number, err := strconv.ParseFloat(sign+body, 64)
	if err != nil && !isRange(err) {
		return 0, false
	}
	return number, true
}

// parseAsC is parseNumber for texts that C reads otherwise: they end at a zero byte, and may spell
// what is no number.
func parseAsC(text string) (float64, bool) {
	text, _, _ = strings.Cut(text, "\x00")
	if strings.EqualFold(strings.TrimLeft(strings.Trim(text, space), "+-"), "nan") &&
		len(strings.Trim(text, space)) <= len("-nan") {
		return math.NaN(), true
	}
	return parseNumber(text)
}

// parseUnsigned is C's strtoul, of a text that has nothing behind the number. A negative number
// wraps around, and one that is too large is the largest.
func parseUnsigned(text string, base int) (float64, bool) {
	text, _, _ = strings.Cut(text, "\x00")
	text = strings.Trim(text, space)
	negative := strings.HasPrefix(text, "-")
	if negative || strings.HasPrefix(text, "+") {
		text = text[1:]
	}
	if base == 16 && len(text) > 2 && strings.EqualFold(text[:2], "0x") {
		text = text[2:]
	}
	if strings.Trim(text[:min(1, len(text))], "+-_") == "" {
		return 0, false
	}
	number, err := strconv.ParseUint(text, base, 64)
	switch {
	case isRange(err):
		return math.MaxUint64, true
	case err != nil:
		return 0, false
	case negative:
		number = -number
	}
	return float64(number), true
}

// isRange reports whether the number was only too large or too small, which gives an infinity or zero as in C.
func isRange(err error) bool {
	numError, ok := err.(*strconv.NumError)
	return ok && numError.Err == strconv.ErrRange
}

// formatNumber writes a number as C's %.<digits>g does. All NaNs look as the one that Redis makes on common processors, since their sign differs from
// processor to processor.
func formatNumber(number float64, digits int) string {
	switch {
	case number != number:
		return "-nan"
	case math.IsInf(number, 1):
		return "inf"
	case math.IsInf(number, -1):
		return "-inf"
	case digits >= 14 && number != 0 && math.Abs(number) < 1e14 && number == math.Trunc(number):
		return strconv.FormatInt(int64(number), 10) // the same text, five times sooner
	}
	return strconv.FormatFloat(number, 'g', digits, 64)
}

// modulo is Lua's %, whose result has the sign of b. The product is rounded by itself: fusing it with the subtraction would give other bits on
// processors that can.
func modulo(a, b float64) float64 {
	product := float64(math.Floor(a/b) * b)
	return a - product
}
