/** A mesh in this process on which lessons are played, by the same code as on a cluster. */
import { expect } from 'vitest';
import { signLatestCommitment } from '../../../src/devnet/cluster/cheat/commitment.ts';
import { layoutOf } from '../../../src/devnet/cluster/layout.ts';
import type { Classroom } from '../../../src/devnet/cluster/lessons/classroom.ts';
import type { LessonRun } from '../../../src/devnet/cluster/lessons/contract.ts';
import type { Lessons } from '../../../src/devnet/cluster/lessons/lessons.ts';
import { siteOf, startInProcess } from '../../../src/devnet/testing/in-process/mesh.ts';
import { wordsOf } from '../../../src/devnet/testing/in-process/node-options.ts';
import { spreadGossip } from '../../../src/devnet/testing/in-process/spread-gossip.ts';
import { START_MS } from '../../../src/devnet/testing/simulated/chain.ts';
import { signerOfWords } from '../../../src/devnet/testing/simulated/signers.ts';
import type { TestMesh } from '../../../src/devnet/testing/test-mesh.ts';
import type { Topology } from '../../../src/devnet/topology/topology.ts';

/** The nodes and channels of `./scripts/cluster`. */
export const DEFAULT_LAYOUT = layoutOf({ nodes: 5, topology: 'mesh', seed: '1' });

export interface TestClassroom {
  readonly mesh: TestMesh;
  readonly room: Classroom;
  /** How many lessons have hushed the mesh and not let it go on. */
  readonly hushes: () => number;
}

export async function startClassroom(layout: Topology): Promise<TestClassroom> {
  const { mesh, host } = await startInProcess(layout, { seed: 'lessons', date: START_MS });
  let hushes = 0;
  const room: Classroom = {
    ...siteOf(host),
    async mine(blocks) {
      await mesh.mine(blocks);
      await spreadGossip(host);
    },
    rpc: { call: async (method, params) => host.simulation.chain.rpc.call(method, params) },
    chain: mesh.chain,
    fees: mesh.fees,
    survey: mesh.topology,
    hush() {
      hushes++;
      return () => void hushes--;
    },
    async addNode(node, channels) {
      await mesh.addNode(node);
      for (const channel of channels) await mesh.addChannel(channel);
    },
    kill: mesh.kill,
    start: async (name) => (host.simulated(name).isUp ? undefined : mesh.restart(name)),
    async loseDatabase(name) {
      const node = host.simulated(name);
      node.recovery = { backup: node.backup ?? '' };
      node.loseData();
    },
    keepCommitment: async (name, channelId) =>
      signLatestCommitment(host.simulated(name).database, signerOfWords(wordsOf(name)), channelId),
  };
  return { mesh, room, hushes: () => hushes };
}

/** Waits until the run is such that `holds`, or has failed. */
export async function runWhen(lessons: Lessons, holds: (run: LessonRun) => boolean): Promise<LessonRun> {
  const isThere = (run = lessons.last): boolean => run !== undefined && (run.state === 'failed' || holds(run));
  await expect.poll(() => isThere(), { timeout: 150_000, interval: 10 }).toBe(true);
  return lessons.last!;
}
