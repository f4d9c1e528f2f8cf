/** Runs the cluster's watchtower: a daemon without a node, which all nodes use as their own tower. */
import { ApiError, type Client } from '../../sdk/client/client.ts';
import { DaemonProcess, type DaemonOptions } from './daemon-process.ts';
import type { NodeProcess } from './node-process.ts';
import type { ProcessGroup } from './process.ts';

export const TOWER_NAME = 'attic';

export class TowerProcess extends DaemonProcess {
  /** Resolves once the tower takes nodes. Throws `ProcessFailedError`. */
  static async start(group: ProcessGroup, options: DaemonOptions): Promise<TowerProcess> {
    const flags = ['--tower-only', '--tower-listen', `127.0.0.1:${options.port}`];
    const tower = new TowerProcess(group, options, () => flags);
    await tower.restart();
    return tower;
  }

  /** Has a node add this tower. A node of an earlier run has it already, but perhaps at another port. */
  async watchFor({ client }: Pick<NodeProcess, 'client'>): Promise<void> {
    const { name } = this;
    const { address } = await this.client.towerinvite({ own: true });
    const known = (await client.towers()).towers.find((tower) => tower.name === name);
    if (known?.address === address) return;
    if (known !== undefined) await client.removetower({ tower: name });
    await client.addtower({ address, name, own: true });
  }

  /** A tower that still starts answers questions, but refuses to invite. */
  protected async lack(client: Client): Promise<string | undefined> {
    try {
      await client.towerinvite({ own: true });
      return undefined;
    } catch (error) {
      if (error instanceof ApiError && error.code === 'node_starting') return error.message;
      throw error;
    }
  }
}
