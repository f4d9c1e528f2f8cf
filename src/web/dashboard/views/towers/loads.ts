import { ApiFailure } from '../../api/failure.ts';
import type { NodeClient, Output } from '../../api/types.ts';

interface Watching {
  /** These towers watch for the node. */
  readonly towers: Output<'towers'>['towers'];
  /** The tower that runs beside the node, if one does. */
  readonly ownTower: Output<'towerguests'> | undefined;
}

/**
 * Returns a function that loads what a node has to do with towers. Most nodes are no tower, and a restricted token may
 * see neither list. So what the node has refused once is left out, and not asked for again.
 */
export function towerLoads(client: NodeClient): (abort: AbortSignal) => Promise<Watching> {
  const refused = new Set<string>();
  const load = async <Name extends 'towers' | 'towerguests'>(name: Name, call: () => Promise<Output<Name>>) => {
    try {
      return refused.has(name) ? undefined : await call();
    } catch (error) {
      if (!(error instanceof ApiFailure) || !['not_a_tower', 'right_missing'].includes(error.code)) throw error;
      refused.add(name);
      return undefined;
    }
  };
  return async (abort) => {
    const [used, ownTower] = await Promise.all([
      load('towers', () => client.call('towers', {}, abort)),
      load('towerguests', () => client.call('towerguests', {}, abort)),
    ]);
    return { towers: used?.towers ?? [], ownTower };
  };
}
