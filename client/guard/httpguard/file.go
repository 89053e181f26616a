package httpguard

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/coordd/coordd/client/guard"
	"github.com/coordd/coordd/internal/durable"
)

// File keeps marks in a file, for one process. Each new mark is on the disk before its request is let in.
type File struct {
	Memory
	path  string
	file  *os.File
	lock  *os.File
	lines int   // in the file
	fault error // after which nothing more is believed to be on the disk
}

// compactFrom is how many lines a file may have before it is written anew with one line for each lock.
const compactFrom = 4096

// maxLineBytes is far above the longest line, in which every byte of the name is escaped.
const maxLineBytes = 64 << 10

// DefaultMaxFileLocks is the default of [FileOptions.MaxLocks].
const DefaultMaxFileLocks = 1 << 20

// FileOptions configures a [File]. The zero value of a field means its default.
type FileOptions struct {
	// MaxLocks is the number of lock names whose marks are kept. Requests for further names are
	// refused, because dropping a mark would admit stale tokens. Each takes about 100 bytes of memory
	// and its name. A file that already has more names still opens.
	MaxLocks int
}

// OpenFile opens or creates the file of marks, and a file beside it (PATH.lock) that keeps other processes away where the system has such locks. A last line that was not written to its end is dropped: its request was
// never let in. Any other damage is an error, since going on would forget marks.
func OpenFile(path string) (*File, error) { return OpenFileWith(path, FileOptions{}) }

// OpenFileWith is [OpenFile] with options.
func OpenFileWith(path string, options FileOptions) (*File, error) {
	if options.MaxLocks < 0 {
		return nil, fmt.Errorf("MaxLocks must not be negative, but is %d", options.MaxLocks)
	}
	maxLocks := cmp.Or(options.MaxLocks, DefaultMaxFileLocks)
	lock, err := lockFile(path + ".lock")
	if err != nil {
		return nil, err
	}
	f := &File{path: path, lock: lock}
	f.gates, f.maxLocks, f.remember = map[string]*gate{}, maxLocks, f.write
	if err = f.load(); err == nil {
		err = f.compact()
	}
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return f, nil
}

// Close closes the files. Requests must have left before.
func (f *File) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fault = os.ErrClosed
	return errors.Join(f.file.Close(), f.lock.Close())
}

func (f *File) load() error {
	file, err := os.Open(f.path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("reading the marks: %w", err)
	}
	defer file.Close()
	lines := bufio.NewReaderSize(file, maxLineBytes)
	for number := 1; ; number++ {
		line, err := lines.ReadSlice('\n')
		if errors.Is(err, io.EOF) {
			return nil // if there is a rest, the process ended while it wrote that
		}
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return fmt.Errorf("reading the marks: %w", err)
		}
		fence, err := parseLine(strings.TrimSuffix(string(line), "\n"))
		if err != nil {
			return fmt.Errorf("marks file %s, line %d: %w; restore it from a copy, or remove it once "+
				"no former holder is running", f.path, number, err)
		}
		if g, found := f.gates[fence.Lock()]; !found || g.newest < fence.Token() {
			f.gates[fence.Lock()] = &gate{newest: fence.Token()}
		}
	}
}

// write makes a mark durable. After a fault nothing is known of the file's end, so nothing more is accepted.
func (f *File) write(fence guard.Fence) error {
	if f.fault != nil {
		return fmt.Errorf("marks file %s cannot be used any more: %w", f.path, f.fault)
	}
	if f.lines >= max(compactFrom, 4*len(f.gates)) {
		if f.fault = f.compact(); f.fault != nil {
			return f.fault
		}
	}
	_, err := f.file.WriteString(formatLine(fence))
	if err = errors.Join(err, f.file.Sync()); err != nil {
		f.fault = err
		return fmt.Errorf("writing a mark: %w", err)
	}
	f.lines++
	return nil
}

// compact writes the file anew, with one line for each lock, and puts it into the old one's place.
func (f *File) compact() error {
	var content bytes.Buffer
	for lock, g := range f.gates {
		fence, err := guard.New(lock, g.newest)
		if err != nil {
			return err
		}
		content.WriteString(formatLine(fence))
	}
	if err := durable.Replace(f.path, ".new", 0o600, durable.Content(content.Bytes())); err != nil {
		return fmt.Errorf("writing the marks: %w", err)
	}
	// Replace accepts a directory that cannot be synced. There, a power cut could restore the old
	// file, without the marks that were added since.
	if err := durable.SyncDirectory(filepath.Dir(f.path)); err != nil {
		return fmt.Errorf("writing the marks: %w", err)
	}
	fresh, err := os.OpenFile(f.path, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return fmt.Errorf("writing the marks: %w", err)
	}
	if f.file != nil {
		_ = f.file.Close() // replaced; everything in it was synced
	}
	f.file, f.lines = fresh, len(f.gates)
	return nil
}

// formatLine is a checksum of the rest, the token and the lock's name.
func formatLine(fence guard.Fence) string {
	rest := fence.TokenText() + " " + strconv.QuoteToASCII(fence.Lock())
	return fmt.Sprintf("%08x %s\n", crc32.ChecksumIEEE([]byte(rest)), rest)
}

func parseLine(line string) (guard.Fence, error) {
	sum, rest, _ := strings.Cut(line, " ")
	if fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(rest))) != sum {
		return guard.Fence{}, errors.New("the line is damaged")
	}
	token, quoted, _ := strings.Cut(rest, " ")
	lock, err := strconv.Unquote(quoted)
	if err != nil {
		return guard.Fence{}, fmt.Errorf("the lock's name cannot be read: %w", err)
	}
	return guard.Parse(lock, token)
}
