package store

import (
	"errors"
	"fmt"
	"io"
	"os"
)

// createBolt creates a database unless it exists. It uses a temporary name, because bolt cannot
// open a file whose first write was torn by a power cut. The caller must sync the directory.
func createBolt(path string) error {
	if info, err := os.Stat(path); err == nil && info.Size() > 0 {
		return nil
	} else if err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("cannot open %s: %w", path, err)
	}
	tmp := path + ".tmp"
	if err := os.RemoveAll(tmp); err != nil {
		return err
	}
	created, err := openUnchecked(tmp, false)
	if err != nil {
		return err
	}
	if err := created.Close(); err != nil {
		return err
	}
	return os.Rename(tmp, path)
}

// rewriteMetaPages makes the newest transaction of a database durable. Its meta page is written
// last, and exists only in the page cache if the process was killed before the fsync or the fsync
// failed. The next transaction would then overwrite pages that the meta page on disk still uses.
// The caller must hold a lock that excludes writers.
func rewriteMetaPages(path string) error {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	pages := make([]byte, 2*os.Getpagesize())
	n, err := file.ReadAt(pages, 0)
	if err == nil || err == io.EOF {
		_, err = file.WriteAt(pages[:n], 0)
	}
	if err == nil {
		err = file.Sync()
	}
	if err = errors.Join(err, file.Close()); err != nil {
		return fmt.Errorf("cannot make %s durable: %w", path, err)
	}
	return nil
}
