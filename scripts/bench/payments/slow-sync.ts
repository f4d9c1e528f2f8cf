/** Makes each sync of the disk slower for a process, as on a cloud volume. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';

/** SQLite and Node.js both call these two functions of the C library. Only the thread that syncs waits. */
const SOURCE = `
#include <errno.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static int slowly(long call, int file) {
  struct timespec left = { DELAY_MS / 1000, DELAY_MS % 1000 * 1000000L };
  while (nanosleep(&left, &left) != 0 && errno == EINTR) {}
  return syscall(call, file);
}

int fsync(int file) { return slowly(SYS_fsync, file); }
int fdatasync(int file) { return slowly(SYS_fdatasync, file); }
`;

export const canSlowSyncs = (): boolean => process.platform === 'linux' && spawnSync('cc', ['--version']).status === 0;

/** Compiles a library into the folder, and returns the environment with which a process loads it. */
export function slowSyncs(folder: string, delayMs: number): Record<string, string> {
  const library = join(folder, 'slow-sync.so');
  const args = ['-shared', '-fPIC', `-DDELAY_MS=${delayMs}`, '-o', library, '-x', 'c', '-'];
  const { status, stderr } = spawnSync('cc', args, { input: SOURCE, encoding: 'utf8' });
  if (status !== 0) throw new Error(`cc could not compile the library that delays syncs:\n${stderr}`);
  return { LD_PRELOAD: library };
}
