// A wall clock that is ahead, for one process: loaded before its C library (LD_PRELOAD), this answers the calls that ask for the time of day.
//
// The variable WALLCLOCK_AHEAD names a file of eight bytes: by how many nanoseconds, in the machine's byte order. It is mapped, so what is written there holds from the next call on.
// The kernel is asked by system calls and nothing is allocated, since allocators ask for the time themselves, also before this is ready. Every other clock goes as it goes.
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

enum { billion = 1000000000 };

static const int64_t *ahead_ns;

__attribute__((constructor)) static void open_file(void)
{
	const char *path = getenv("WALLCLOCK_AHEAD");
	if (path == NULL)
		return;
	int file = open(path, O_RDONLY | O_CLOEXEC);
	void *mapped = file < 0 ? MAP_FAILED : mmap(NULL, sizeof *ahead_ns, PROT_READ, MAP_SHARED, file, 0);
	if (mapped == MAP_FAILED) {
		perror(path); // a clock that silently goes right would make a test of nothing
		_exit(127);
	}
	close(file);
	__atomic_store_n(&ahead_ns, mapped, __ATOMIC_RELEASE);
}

// wall_ns is the time of day in nanoseconds, as that clock of the kernel has it, and ahead.
static int64_t wall_ns(clockid_t clock)
{
	struct timespec now;
	syscall(SYS_clock_gettime, clock, &now);
	const int64_t *ahead = __atomic_load_n(&ahead_ns, __ATOMIC_ACQUIRE);
	return (int64_t)now.tv_sec * billion + now.tv_nsec + (ahead == NULL ? 0 : __atomic_load_n(ahead, __ATOMIC_RELAXED));
}

int clock_gettime(clockid_t clock, struct timespec *at)
{
	if (clock != CLOCK_REALTIME && clock != CLOCK_REALTIME_COARSE)
		return (int)syscall(SYS_clock_gettime, clock, at);
	int64_t now = wall_ns(clock);
	at->tv_sec = now / billion;
	at->tv_nsec = now % billion;
	return 0;
}

int gettimeofday(struct timeval *restrict at, void *restrict zone)
{
	(void)zone; // the time zone argument is obsolete
	int64_t now = wall_ns(CLOCK_REALTIME);
	at->tv_sec = now / billion;
	at->tv_usec = now % billion / 1000;
	return 0;
}

time_t time(time_t *at)
{
	time_t now = wall_ns(CLOCK_REALTIME) / billion;
	if (at != NULL)
		*at = now;
	return now;
}
