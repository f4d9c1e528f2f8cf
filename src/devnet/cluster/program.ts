/** Runs a cluster as a process of its own, from its options to its exit status. */
import { RunnelError } from '../../../protocols/errors.ts';
import { outliveReader } from '../../adapters/process/outlive-reader.ts';
import type { ClusterOptions } from './options.ts';
import { runCluster, type Guest } from './run.ts';

const exitStatus = { stopped: 0, failed: 1 } as const;

export async function runClusterProgram(options: ClusterOptions, guest?: Guest): Promise<number> {
  outliveReader();
  try {
    return (await runCluster(options, endSignal(), guest)) ? exitStatus.stopped : exitStatus.failed;
  } catch (error) {
    // Typed errors have a message for people. Any other error is a bug.
    console.error(`cluster: ${error instanceof RunnelError ? error.message : (error as Error).stack}`);
    return exitStatus.failed;
  }
}

/**
 * Returns a signal that is aborted by the first request to end, after which the cluster stops in order. The second
 * request ends it at once: the group of its processes then ends all that are left.
 */
function endSignal(): AbortSignal {
  const controller = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => {
      if (controller.signal.aborted) process.exit(exitStatus.failed);
      controller.abort();
    });
  }
  return controller.signal;
}
