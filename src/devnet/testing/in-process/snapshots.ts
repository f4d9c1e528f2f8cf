import { unknownSnapshot } from '../mesh-error.ts';
import type { MeshImage } from '../mesh-image.ts';
import type { Snapshot, SnapshotCommands } from '../test-mesh.ts';
import type { MeshHost } from './host.ts';
import { platform } from './platform.ts';

export function snapshotCommands(host: MeshHost): SnapshotCommands {
  /** An image is freed with its snapshot. */
  const images = new WeakMap<Snapshot, MeshImage>();
  let count = 0;
  let last: Promise<unknown> = Promise.resolve();
  /** Each command replaces the simulation, so the next one must wait for it. */
  const inOrder = <Result>(command: () => Promise<Result>): Promise<Result> => {
    const result = last.then(command);
    last = result.catch(() => {});
    return result;
  };
  /** The mesh goes on from the image, so that it goes on now exactly as it will after each revert. */
  const takeImage = async (): Promise<MeshImage> => {
    const image = await host.halt();
    await host.restore(image);
    return image;
  };
  return {
    async snapshot() {
      const snapshot = { id: String((count += 1)) };
      images.set(snapshot, await inOrder(takeImage));
      return snapshot;
    },
    async revert(snapshot) {
      const image = images.get(snapshot);
      if (image === undefined) throw unknownSnapshot();
      await inOrder(() => host.restore(image));
    },
    save: async (path) => platform.writeMeshFile(path, await inOrder(takeImage)),
  };
}
