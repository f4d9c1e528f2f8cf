/** The verbs that take a running cluster back to an earlier state, or write it to a file. */
import { Argument, InvalidArgumentError, Option } from 'commander';
import { userPath } from '../../../adapters/files/paths.ts';
import { shellWord } from '../../../adapters/process/shell.ts';
import { table } from '../../../common/text.ts';
import type { ControlClient } from '../control/client.ts';
import type { SnapshotInfo } from '../snapshots/snapshots.ts';
import type { ClusterVerb } from './verb.ts';

const listOf = async (cluster: ControlClient): Promise<readonly SnapshotInfo[]> =>
  ((await cluster.request('GET', '/cluster/snapshots')) as { snapshots: SnapshotInfo[] }).snapshots;

const snapshot: ClusterVerb = {
  name: 'snapshot',
  summary: 'Remember the state of all nodes and the chain',
  description: 'All nodes stop and start again for it. A snapshot lasts until the cluster stops.',
  example: 'runnel cluster snapshot',
  async run({ cluster }) {
    const taken = (await cluster.request('POST', '/cluster/snapshots', {})) as SnapshotInfo;
    const { id, blockHeight } = taken;
    return {
      json: taken,
      text: `Snapshot ${id}, at block ${blockHeight}. \`runnel cluster revert ${id}\` goes back to it.`,
    };
  },
};

const snapshots: ClusterVerb = {
  name: 'snapshots',
  summary: 'List the snapshots, or delete one',
  example: 'runnel cluster snapshots',
  options: [new Option('--delete <id>', 'Delete this snapshot')],
  async run({ options: { delete: id }, cluster }) {
    if (typeof id === 'string') await cluster.post(`/cluster/snapshots/${encodeURIComponent(id)}/delete`);
    const all = await listOf(cluster);
    const rows = all.map((each) => [each.id, each.blockHeight, each.nodes.length]);
    return { json: { snapshots: all }, text: table(['ID', 'BLOCK', 'NODES'], rows, 'No snapshots.') };
  },
};

const revert: ClusterVerb = {
  name: 'revert',
  summary: 'Take all nodes and the chain back to a snapshot',
  example: 'runnel cluster revert 1',
  args: [new Argument('[id]', 'Id of the snapshot (default: the last one)')],
  async run({ args: [given], cluster }) {
    const id = given ?? (await listOf(cluster)).at(-1)?.id ?? '1';
    const mesh = await cluster.post(`/cluster/snapshots/${encodeURIComponent(id)}/revert`);
    return { json: mesh, text: `The cluster is back at snapshot ${id}, at block ${mesh.blockHeight}.` };
  },
};

function meshFile(text: string): string {
  if (text.endsWith('.mesh')) return userPath(text);
  throw new InvalidArgumentError('Expected a name that ends in .mesh, such as shop.mesh.');
}

const save: ClusterVerb = {
  name: 'save',
  summary: 'Write all nodes and the chain to a file',
  description: '`runnel cluster --from <file>` and `startMesh({ from })` start from it. The file holds the keys.',
  example: 'runnel cluster save shop.mesh',
  args: [new Argument('<file>', 'File to write or replace').argParser(meshFile)],
  async run({ args: [path = ''], cluster }) {
    await cluster.post('/cluster/snapshots/save', { path });
    return { json: { path }, text: `Saved. \`runnel cluster --from ${shellWord(path)}\` starts it again.` };
  },
};

export const snapshotVerbs: readonly ClusterVerb[] = [snapshot, snapshots, revert, save];
