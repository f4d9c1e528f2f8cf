/** Makes the part of a classroom that is the same in a cluster and in the playground. */
import type { Site } from '../../topology/site.ts';
import type { ClusterControl } from '../control/control.ts';
import type { LayoutControl } from '../control/layout-control.ts';
import type { Traffic } from '../traffic.ts';
import type { Classroom } from './classroom.ts';

export interface RoomControls {
  readonly control: ClusterControl;
  readonly topology: LayoutControl;
  readonly traffic: Traffic;
  /** Aborted when the cluster stops. A step that is under way then starts no process and no timer. */
  readonly signal: AbortSignal;
}

export function controlledRoom({
  control,
  topology,
  traffic,
  signal,
}: RoomControls): Site & Pick<Classroom, 'chain' | 'fees' | 'survey' | 'hush' | 'addNode'> {
  let site = topology.site();
  return {
    ...site,
    members: () => site.members(),
    async addNode(node, channels) {
      signal.throwIfAborted();
      await topology.join(node, channels);
      site = topology.site();
    },
    until: (what, missing) =>
      site.until(what, () => {
        signal.throwIfAborted();
        return missing();
      }),
    chain: () => control.chain.status(),
    fees: (fees) => control.chain.fees(fees),
    survey: () => topology.survey(),
    hush() {
      const [{ perSecond }, { autoMine }] = [traffic.status, control.chain.rules];
      traffic.set(0);
      control.chain.autoMine({ everySeconds: 0, whenWaiting: false });
      return () => {
        if (signal.aborted) return;
        traffic.set(perSecond);
        control.chain.autoMine(autoMine);
      };
    },
  };
}
