/** Takes snapshots of a cluster that has a real folder, but fake nodes and a fake chain. */
// @module-tag long
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { StartedCluster } from '../../../../src/devnet/cluster/cluster.ts';
import { ClusterSnapshots } from '../../../../src/devnet/cluster/snapshots/snapshots.ts';
import { nodesOf, savedMesh } from '../../../../src/devnet/cluster/snapshots/unpack.ts';
import { StateFolder } from '../../../../src/devnet/cluster/state.ts';
import type { MeshImage } from '../../../../src/devnet/testing/mesh-image.ts';
import { exampleOutput } from '../../../harness/api/fake-node.ts';
import { FakeControlled, rig, startRig, stopRig } from '../../../harness/cluster/control-server.ts';

describe('the snapshots of a cluster', () => {
  let state: StateFolder;
  let nodes: FakeControlled[];

  function write(name: string, text = ''): void {
    mkdirSync(dirname(join(state.path, name)), { recursive: true });
    writeFileSync(join(state.path, name), text);
  }
  const has = (name: string): boolean => existsSync(join(state.path, name));

  function open(): ClusterSnapshots {
    const nothing = async (): Promise<void> => {};
    const chain = { height: async () => 100, process: { stop: nothing, kill: nothing }, startAgain: nothing };
    const cluster = { nodes, chain, links: rig.links } as unknown as StartedCluster;
    return new ClusterSnapshots({ cluster, state, control: rig.control, traffic: rig.traffic });
  }

  beforeEach(async () => {
    await startRig();
    nodes = [rig.alice, rig.bob];
    state = new StateFolder(undefined);
    state.save({ nodes: 2, topology: 'line', seed: '1', chain: 'embedded', ports: [9_001, 9_002] });
  });

  afterEach(async () => {
    await stopRig();
    state.close({ leave: false });
  });

  it("go back over nodes that came and left, and spare the user's own files", async () => {
    const own = ['snapshots/monday.mesh', 'notes.txt', 'bin/mine'];
    const bobs = ['bob/data', 'bin/bob', 'bin/bob-cli'];
    for (const name of [...own, ...bobs, 'alice/data']) write(name, 'before');
    const snapshots = open();
    const { id } = await snapshots.take();

    write('alice/data', 'after');
    await rig.bob.stop();
    for (const path of state.pathsOf('bob')) rmSync(path, { recursive: true });
    nodes[1] = new FakeControlled('carol', 3);
    const carols = ['carol/data', 'bin/carol', 'bin/carol-cli'];
    for (const name of carols) write(name);

    await snapshots.revert(id);
    snapshots.close();
    expect(nodes.map((node) => `${node.name} ${node.state}`)).toEqual(['alice up', 'bob up']);
    expect(readFileSync(join(state.path, 'alice/data'), 'utf8')).toBe('before');
    expect([...own, ...bobs, ...carols].filter(has)).toEqual([...own, ...bobs]);
  });

  it('hold a cut that was under way, and do not undo it', async () => {
    const snapshots = open();
    const cutting = rig.control.onLinks([], (plan) => plan.cut('alice', 'bob'));
    const [{ id }] = await Promise.all([snapshots.take(), cutting]);
    expect(rig.links.isBroken('alice', 'bob')).toBe(true);
    await rig.control.onLinks([], (plan) => plan.heal());
    await snapshots.revert(id);
    expect(rig.links.isBroken('alice', 'bob')).toBe(true);
  });
});

describe('a cluster from a file', () => {
  it('lacks the nodes that a mesh in one process has removed', () => {
    const nodes = ['alice', 'bob'].map((name) => ({ settings: { name } }));
    const image = { nodes, parts: { removed: ['bob'] } } as unknown as MeshImage;
    expect(nodesOf(savedMesh('shop.mesh', image)).nodes).toEqual([{ name: 'alice' }]);
    expect(nodesOf(savedMesh('shop.mesh', { ...image, parts: {} })).nodes).toHaveLength(2);
  });

  it('connects the ends of a channel that still confirms, since they know no addresses', async () => {
    const example = exampleOutput('channels');
    const channels = async () => ({
      ...example,
      channels: example.channels.map(
        (channel) => ({ ...channel, nodeId: rig.bob.id, state: 'confirming', connection: 'offline' }) as const,
      ),
    });
    const { alice, bob, control } = await startRig({ overrides: { channels } });
    try {
      await control.reconnect();
      expect(alice.calls('connect')).toContainEqual({ nodeId: bob.id, address: bob.address });
    } finally {
      await stopRig();
    }
  });
});
