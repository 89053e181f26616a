package underlock

import "os"

// Piped is a Lock that talks to the command through the command's standard input and output.
type Piped interface {
	Lock

	// Streams returns the command's ends of the pipes. The keeper closes them once the command runs.
	Streams() (stdin, stdout *os.File)

	// Drain is called for SIGTERM and SIGINT. If it returns true, the Lock winds the command's work
	// down, and the signal is not forwarded.
	Drain() bool

	// Finished reports that the command has no more work. If it is still running after the grace
	// period, it is stopped as after a loss, but its exit code is kept.
	Finished() bool

	// Dismissed reports that the Lock has ended the command's work, and so closes its input. An exit
	// after that is not the command's own choice.
	Dismissed() bool

	// Crashed is called before Release if the command has failed without being asked to end.
	Crashed()
}
