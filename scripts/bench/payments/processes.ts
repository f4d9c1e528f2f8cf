import { ProcessGroup } from '../../../src/devnet/cluster/process.ts';
import { StateFolder } from '../../../src/devnet/cluster/state.ts';

/** Gives `use` a temporary folder and a group for its processes, and ends both after it. A failure leaves the logs. */
export async function withProcesses<Result>(
  use: (group: ProcessGroup, state: StateFolder) => Promise<Result>,
): Promise<Result> {
  const state = new StateFolder(undefined);
  const group = new ProcessGroup((child) => process.stderr.write(`${child.failure()}\n`));
  // A long run that is interrupted would leave gigabytes.
  let hasFailed = false;
  const removeState = (): void => state.close({ leave: hasFailed });
  process.once('exit', removeState);
  try {
    return await use(group, state);
  } catch (error) {
    hasFailed = true;
    process.stderr.write(`The logs and all data are in ${state.path}\n`);
    throw error;
  } finally {
    await group.stop();
    process.off('exit', removeState);
    removeState();
  }
}
