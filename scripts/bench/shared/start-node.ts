import { join } from 'node:path';
import { NodeProcess, type NodeProcessOptions } from '../../../src/devnet/cluster/node-process.ts';
import { freePorts } from '../../../src/devnet/cluster/ports.ts';
import type { ProcessGroup } from '../../../src/devnet/cluster/process.ts';

/** Starts a `runneld` on free ports, with its data folder and its log in `folder`. */
export async function startNodeIn(
  group: ProcessGroup,
  folder: string,
  options: Pick<NodeProcessOptions, 'name' | 'chain' | 'chainBackend' | 'chainPollMs' | 'flags'>,
): Promise<NodeProcess> {
  const dataDir = join(folder, options.name);
  const [port = 0, lightningPort = 0] = await freePorts(2);
  return NodeProcess.start(group, { dataDir, logPath: `${dataDir}.log`, port, lightningPort, apiPort: 0, ...options });
}
