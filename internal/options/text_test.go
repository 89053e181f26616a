package options

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

func encodeUTF16(text string, order binary.AppendByteOrder) string {
	var content []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		content = order.AppendUint16(content, unit)
	}
	return string(content)
}

func TestReadTextEncodings(t *testing.T) {
	const text = "# größer\nname = \"wert\"\n"
	path := filepath.Join(t.TempDir(), "file")
	for name, content := range map[string]string{
		"UTF-8":                    text,
		"UTF-8 with a BOM":         "\uFEFF" + text,
		"Windows":                  strings.ReplaceAll(text, "\n", "\r\n"),
		"old Macintosh":            strings.ReplaceAll(text, "\n", "\r"),
		"UTF-16 little with a BOM": encodeUTF16("\uFEFF"+text, binary.LittleEndian),
		"UTF-16 big with a BOM":    encodeUTF16("\uFEFF"+text, binary.BigEndian),
	} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadText(path, 1000); err != nil || got != text {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	for content, want := range map[string]string{
		"a = 1\nb = \"gr\xF6\xDFer\"":                   "line 2 is not valid UTF-8",
		encodeUTF16("a = 1", binary.LittleEndian):       "line 1 has a zero byte; save the file as",
		encodeUTF16("a = 1", binary.BigEndian):          "line 1 has a zero byte; save the file as",
		"\uFEFFa = \xF6":                                "line 1 is not valid UTF-8",
		"a = 1\nb\x00":                                  "line 2 has a zero byte",
		encodeUTF16("\uFEFFab", binary.BigEndian) + "x": "is truncated UTF-16",
		strings.Repeat("x", 1001):                       "is larger than 1000 bytes",
	} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := ReadText(path, 1000)
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), path) {
			t.Errorf("%.20q: %v, want %s", content, err, want)
		}
	}
}
