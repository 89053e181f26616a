package store

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft-wal/types"
)

// The pause between two deletions leaves disk bandwidth for log writes.
const (
	deletePause       = 10 * time.Millisecond
	deletePauseFactor = 4 // pause this many times as long as the last deletion took, if that is longer
)

// segmentDisk is a file system that records why a segment could not be created, and deletes files
// asynchronously. The log blocks appends during Delete, and deleting the files of one compaction
// can take longer than an election timeout.
type segmentDisk struct {
	types.VFS
	logger  hclog.Logger
	failure atomic.Pointer[error]

	mu       sync.Mutex
	outdated []segmentFile
	deleting bool
	closed   chan struct{}
	running  sync.WaitGroup
}

type segmentFile struct{ dir, name string }

func newSegmentDisk(vfs types.VFS, logger hclog.Logger) *segmentDisk {
	return &segmentDisk{VFS: vfs, logger: logger, closed: make(chan struct{})}
}

// Create implements types.VFS and records any error.
func (d *segmentDisk) Create(dir, name string, size uint64) (types.WritableFile, error) {
	file, err := d.VFS.Create(dir, name, size)
	if err != nil {
		d.failure.Store(&err)
	}
	return file, err
}

// Delete queues a file for deletion. Files that are left at close are deleted when the log is
// reopened.
func (d *segmentDisk) Delete(dir, name string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	select {
	case <-d.closed: // the last reader of a segment may outlive the log
		return nil
	default:
	}
	d.outdated = append(d.outdated, segmentFile{dir, name})
	if !d.deleting {
		d.deleting = true
		d.running.Go(d.deleteAll)
	}
	return nil
}

func (d *segmentDisk) deleteAll() {
	for file, more := d.next(); more; file, more = d.next() {
		start := time.Now()
		if err := d.VFS.Delete(file.dir, file.name); err != nil {
			d.logger.Warn("cannot delete an old segment of the log", "file", file.name, "error", err)
		}
		select {
		case <-time.After(max(deletePause, deletePauseFactor*time.Since(start))):
		case <-d.closed:
			return
		}
	}
}

func (d *segmentDisk) next() (file segmentFile, more bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.outdated) == 0 {
		d.deleting = false
		return segmentFile{}, false
	}
	file, d.outdated = d.outdated[0], d.outdated[1:]
	return file, true
}

// close stops deleting and waits for the deletion in progress. It must be called only once.
func (d *segmentDisk) close() {
	d.mu.Lock()
	close(d.closed)
	d.mu.Unlock()
	d.running.Wait()
}
