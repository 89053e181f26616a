// Package jsonl stores records in a file, one JSON value per line, so that an interrupted campaign
// can resume.
package jsonl

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
)

// Read returns the records of a file. A missing file has none. It skips lines that do not decode,
// because a killed writer can leave half a line.
func Read[T any](path string) ([]T, error) {
	content, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var records []T
	for line := range bytes.Lines(content) {
		var record T
		if json.Unmarshal(line, &record) == nil {
			records = append(records, record)
		}
	}
	return records, nil
}

// Append adds a record on a new line. It creates the file if necessary.
func Append(path string, record any) error {
	line, err := json.Marshal(record)
	if err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_RDWR, 0o644)
	if err != nil {
		return err
	}
	if endsMidLine(file) {
		line = append([]byte{'\n'}, line...)
	}
	_, err = file.Write(append(line, '\n'))
	return errors.Join(err, file.Close())
}

func endsMidLine(file *os.File) bool {
	var last [1]byte
	info, err := file.Stat()
	if err == nil {
		_, err = file.ReadAt(last[:], info.Size()-1)
	}
	return err == nil && last[0] != '\n'
}
