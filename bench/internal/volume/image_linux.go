package volume

import (
	"context"
	"runtime"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

const (
	imageName  = "image"
	imageBytes = 2<<30 - 4096 // fits an int on every system
	queueDepth = 32
)

// image is the backing file of a loop device.
type image struct {
	fs.Inode
	data   []byte
	delay  atomic.Int64 // in nanoseconds
	writes atomic.Uint64
}

// mountImage mounts a file system with one image at dir, for the life of the process.
func mountImage(dir string) (*image, error) {
	data, err := syscall.Mmap(-1, 0, imageBytes, syscall.PROT_READ|syscall.PROT_WRITE,
		syscall.MAP_PRIVATE|syscall.MAP_ANON|syscall.MAP_NORESERVE)
	if err != nil {
		return nil, err
	}
	runtime.GOMAXPROCS(queueDepth) // a write that sleeps in the kernel must not hold up another
	file, root, cacheTime := &image{data: data}, &fs.Inode{}, 24*time.Hour
	_, err = fs.Mount(dir, root, &fs.Options{
		MountOptions: fuse.MountOptions{
			Name: "coordd-bench", DirectMountStrict: true, DisableXAttrs: true, DisableSplice: true,
			MaxWrite: 1 << 20, MaxBackground: queueDepth, ExtraCapabilities: fuse.CAP_ASYNC_DIO,
		},
		AttrTimeout: &cacheTime, EntryTimeout: &cacheTime,
		OnAdd: func(ctx context.Context) {
			root.AddChild(imageName, root.NewPersistentInode(ctx, file, fs.StableAttr{}), false)
		},
	})
	return file, err
}

// Getattr implements [fs.NodeGetattrer].
func (*image) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	out.Mode, out.Nlink, out.Size = 0o600, 1, imageBytes
	return fs.OK
}

// Open implements [fs.NodeOpener].
func (*image) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, 0, fs.OK
}

// Read implements [fs.NodeReader].
func (i *image) Read(
	_ context.Context, _ fs.FileHandle, buffer []byte, offset int64,
) (fuse.ReadResult, syscall.Errno) {
	n := copy(buffer, i.data[min(offset, imageBytes):])
	return fuse.ReadResultData(buffer[:n]), fs.OK
}

// Write implements [fs.NodeWriter].
func (i *image) Write(
	_ context.Context, _ fs.FileHandle, data []byte, offset int64,
) (uint32, syscall.Errno) {
	due := time.Now().Add(time.Duration(i.delay.Load()))
	i.writes.Add(1)
	n := copy(i.data[min(offset, imageBytes):], data)
	for left := time.Until(due); left > 0; left = time.Until(due) {
		spec := syscall.NsecToTimespec(int64(left))
		_ = syscall.Nanosleep(&spec, nil) // the loop resumes after a signal
	}
	return uint32(n), fs.OK
}

// Fsync implements [fs.NodeFsyncer]. After ENOSYS, the kernel completes each flush by itself.
func (*image) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno { return syscall.ENOSYS }
