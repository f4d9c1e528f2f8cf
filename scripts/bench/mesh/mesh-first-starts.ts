/** Prints as JSON how long this process needs to load `runnel/testing`, and to start its first two meshes. */
import { channels, loadTesting } from './five-nodes.ts';
import { timed, type Timing } from './timed.ts';

const timings: Timing[] = [];
const { startMesh } = await timed(timings, 'the import', loadTesting);
for (const what of ['the first start', 'the second start'])
  await (await timed(timings, what, () => startMesh({ channels }))).stop();
process.stdout.write(JSON.stringify(timings));
