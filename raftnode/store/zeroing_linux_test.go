package store

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"syscall"
	"testing"

	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"
)

// countingDisk counts the bytes and fsyncs that reach the segment files. It discards the fsyncs.
type countingDisk struct {
	types.VFS
	bytes, fsyncs int
	// zeroError and syncError, if set, fail the writes of zero pages and the fsyncs.
	zeroError, syncError error
}

func (d *countingDisk) Create(dir, name string, size uint64) (types.WritableFile, error) {
	return d.wrap(d.VFS.Create(dir, name, size))
}

func (d *countingDisk) OpenWriter(dir, name string) (types.WritableFile, error) {
	return d.wrap(d.VFS.OpenWriter(dir, name))
}

func (d *countingDisk) wrap(file types.WritableFile, err error) (types.WritableFile, error) {
	if err != nil {
		return nil, err
	}
	return countingFile{file.(osFile), d}, nil
}

type countingFile struct {
	osFile
	disk *countingDisk
}

func (f countingFile) WriteAt(data []byte, offset int64) (int, error) {
	if f.disk.zeroError != nil && bytes.Equal(data, zeroPage[:]) {
		return 0, f.disk.zeroError
	}
	f.disk.bytes += len(data)
	return f.osFile.WriteAt(data, offset)
}

func (f countingFile) Sync() error {
	f.disk.fsyncs++
	return f.disk.syncError
}

func TestAppendsNeedOneFsyncPerZeroedRange(t *testing.T) {
	for name, test := range map[string]struct {
		existing                uint64
		entryBytes              int
		fsyncs, maxWrittenBytes int
	}{
		"new segment":      {0, 16 << 10, 3, 5 * zeroAheadBytes * 11 / 10},
		"reopened segment": {3, 16 << 10, 3, 5 * zeroAheadBytes * 11 / 10},
		"large entries":    {0, largeWriteBytes, 40, 41 * largeWriteBytes},
	} {
		t.Run(name, func(t *testing.T) {
			dir, disk := t.TempDir(), &countingDisk{VFS: fs.New()}
			if test.existing > 0 {
				log, err := openSegments(dir, segmentOptions{disk: fs.New()})
				must(t, err)
				must(t, errors.Join(log.StoreLogs(entriesFrom(1, test.existing)), log.Close()))
			}
			log, err := openSegments(dir, segmentOptions{disk: zeroingDisk{disk}})
			must(t, err)
			disk.bytes, disk.fsyncs = 0, 0
			for i := range uint64(40) {
				must(t, log.StoreLog(crashEntry(test.existing+i+1, 1, test.entryBytes)))
			}
			if disk.fsyncs != test.fsyncs || disk.bytes > test.maxWrittenBytes {
				t.Errorf("%d fsyncs and %d bytes, want %d and at most %d",
					disk.fsyncs, disk.bytes, test.fsyncs, test.maxWrittenBytes)
			}
			wantEntries(t, log, test.existing+40)
			must(t, log.Close())
		})
	}
}

// Older releases and the repair of the tail rely on the files being exactly the library's.
func TestZeroingDoesNotChangeSegmentFiles(t *testing.T) {
	write := func(disk types.VFS) []string {
		dir, random := t.TempDir(), rand.New(rand.NewPCG(1, 2))
		for round := range uint64(4) {
			log, err := openSegments(dir, segmentOptions{disk: disk, size: 2*zeroAheadBytes + 1000})
			must(t, err)
			for i := range uint64(30) {
				size := random.IntN(2 * largeWriteBytes >> random.IntN(8))
				must(t, log.StoreLog(crashEntry(30*round+i+1, 1, size)))
			}
			must(t, log.Close())
		}
		return segmentFiles(t, dir)
	}
	got, want := write(segmentFS()), write(fs.New())
	if len(got) != len(want) || len(want) < 3 {
		t.Fatalf("got the segments %v, want %v and at least 3", got, want)
	}
	for i := range want {
		zeroed, err1 := os.ReadFile(got[i])
		plain, err2 := os.ReadFile(want[i])
		must(t, errors.Join(err1, err2))
		if !bytes.Equal(zeroed, plain) {
			t.Errorf("%s differs from %s", got[i], want[i])
		}
	}
}

func TestZeroingFileReportsErrors(t *testing.T) {
	disk := &countingDisk{VFS: fs.New(), zeroError: syscall.ENOSPC, syncError: syscall.EIO}
	file, err := zeroingDisk{disk}.Create(t.TempDir(), "segment", segmentBytes)
	must(t, err)
	if _, err := file.WriteAt([]byte("entry"), 0); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("WriteAt() = %v, want ENOSPC", err)
	}
	for range 2 {
		if err := file.Sync(); !errors.Is(err, syscall.EIO) {
			t.Errorf("Sync() = %v, want EIO", err)
		}
	}
	must(t, file.Close())

	// The null device accepts writes and refuses fdatasync.
	file, err = segmentFS().OpenWriter("", os.DevNull)
	must(t, err)
	if err := file.Sync(); !errors.Is(err, syscall.EINVAL) {
		t.Errorf("Sync() = %v, want EINVAL", err)
	}
	must(t, file.Close())
	if file.Sync() == nil {
		t.Error("Sync() of a closed file succeeded")
	}
}
