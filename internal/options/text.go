package options

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ReadText reads a text file as [DecodeText] does, and converts all line endings to "\n". Errors
// name the file and line, but never quote the content.
func ReadText(path string, maxBytes int64) (string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", err
	}
	if info.Size() > maxBytes {
		return "", fmt.Errorf("%s is larger than %d bytes", path, maxBytes)
	}
	content, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	text, err := DecodeText(content)
	if err != nil {
		return "", fmt.Errorf("%s %w", path, err)
	}
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), nil
}

// DecodeText converts UTF-8, or UTF-16 with a byte-order mark, to a string.
func DecodeText(content []byte) (string, error) {
	// The decoder would turn half a character into U+FFFD. No UTF-8 begins with these bytes.
	if len(content)%2 != 0 && content[0] >= 0xFE {
		return "", errors.New("is truncated UTF-16; save it as UTF-8")
	}
	content, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), content)
	if err != nil {
		return "", fmt.Errorf("cannot be decoded: %w", err)
	}
	for i, line := range bytes.Split(content, []byte("\n")) {
		switch {
		case !utf8.Valid(line):
			return "", fmt.Errorf("line %d is not valid UTF-8; save the file as UTF-8", i+1)
		case bytes.IndexByte(line, 0) >= 0:
			return "", fmt.Errorf("line %d has a zero byte; save the file as text in UTF-8", i+1)
		}
	}
	return string(content), nil
}

// CheckPrivate rejects a file with secrets that other users can access. A file owned by root may be
// group-readable, which is the usual setup for services.
func CheckPrivate(path string, info fs.FileInfo) error {
	others := info.Mode().Perm() & 0o077
	if runtime.GOOS == "windows" || others == 0 || others == 0o040 && ownedByRoot(info) {
		return nil
	}
	return fmt.Errorf("%s can be read by other users of this machine: chmod 600 %s", path, path)
}
