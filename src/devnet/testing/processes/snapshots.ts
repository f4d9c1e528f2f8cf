import type { ClusterSnapshots } from '../../cluster/snapshots/snapshots.ts';
import { oneAtATime } from '../../topology/site.ts';
import { unknownSnapshot } from '../mesh-error.ts';
import { writeMeshFile } from '../mesh-file.ts';
import type { Snapshot, SnapshotCommands } from '../test-mesh.ts';
import type { ProcessHost } from './host.ts';

export function snapshotCommands(host: ProcessHost): SnapshotCommands {
  const own = new WeakSet<Snapshot>();
  const inOrder = oneAtATime();
  const run = <Result>(line: string, command: (snapshots: ClusterSnapshots) => Promise<Result>): Promise<Result> =>
    inOrder(() => {
      const { snapshots } = host.dashboard;
      if (snapshots === undefined) throw new TypeError('expected a cluster that takes snapshots');
      host.tell(line);
      return command(snapshots);
    });
  return {
    async snapshot() {
      const snapshot = { id: (await run('a snapshot is taken', (snapshots) => snapshots.take())).id };
      own.add(snapshot);
      return snapshot;
    },
    async revert(snapshot) {
      if (!own.has(snapshot)) throw unknownSnapshot();
      await run(`all goes back to snapshot ${snapshot.id}`, (snapshots) => snapshots.revert(snapshot.id));
      host.crashes.length = 0;
    },
    save: async (path) => writeMeshFile(path, await run('the mesh is saved', (snapshots) => snapshots.image())),
  };
}
