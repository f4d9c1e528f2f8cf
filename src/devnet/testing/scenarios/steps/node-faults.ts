/** These steps harm a node: its process, its disk, its clock, its view of the chain. */
import { z } from 'zod';
import { integer } from '../../../../api/fields.ts';
import { contract } from '../../../../features/all/contract.ts';
import { fields, nodeName } from '../../../topology/fields.ts';
import type { MeshNode } from '../../simulated/node.ts';
import { InjectedFault } from '../../simulated/program.ts';
import { anyEarlier, anyNode, stepKind } from '../step.ts';

const DAY_MS = 86_400_000;
const oneNode = fields('a step of one node', { node: nodeName });

/** Returns the kind that sets one of a node's delays, until the next such step or the end. */
const delay = (key: 'chainLagMs' | 'clockSkewMs' | 'diskDelayMs', schema: z.ZodType<number, number>, usual: number[]) =>
  stepKind({
    schema: fields('a delay', { node: nodeName, byMs: schema }),
    draw: (dice) => ({ ...anyNode(dice), byMs: dice.random.pick(usual) }),
    needsOneProcess: true,
    run: (stage, { node, byMs }) => void (stage.simulated(node)[key] = byMs),
  });

/** Ends the faults that last. A clock stays as it is: to set it is a fault of its own. */
export function relieve(node: MeshNode): void {
  node.isChainAway = false;
  node.chainLagMs = 0;
  node.diskDelayMs = 0;
}

export const nodeFaultSteps = {
  kill: stepKind({ schema: oneNode, draw: anyNode, run: ({ mesh }, { node }) => mesh.kill(node) }),
  shutDown: stepKind({ schema: oneNode, draw: anyNode, run: ({ mesh }, { node }) => mesh.shutDown(node) }),
  restart: stepKind({ schema: oneNode, draw: anyNode, run: ({ mesh }, { node }) => mesh.restart(node) }),
  start: stepKind({
    schema: fields('a start', { node: nodeName.optional() }),
    draw: (dice) => (dice.random.chance(40) ? anyNode(dice) : {}),
    run: (stage, { node }) =>
      Promise.all(stage.mesh.nodes.filter(({ name }) => (node ?? name) === name).map(({ name }) => stage.start(name))),
  }),
  killAt: stepKind({
    schema: fields('a kill at an effect', { node: nodeName, effect: integer(1, 1_000_000) }),
    draw: (dice) => ({ ...anyNode(dice), effect: dice.random.between(1, 40) }),
    needsOneProcess: true,
    run: (stage, { node, effect }) => stage.simulated(node).crashAfter(effect),
  }),
  killSigner: stepKind({
    schema: fields("a kill of a node's signer", { node: nodeName, effect: integer(0, 1_000_000) }),
    draw: (dice) => ({ ...anyNode(dice), effect: dice.random.pick([0, 1, 1, 2, 2, 3, 4, 6, 10]) }),
    needsOneProcess: true,
    run(stage, { node, effect }) {
      const { validatingSigner } = stage.simulated(node);
      if (effect === 0) validatingSigner?.crash();
      else validatingSigner?.crashAfter(effect);
    },
  }),
  failCommit: stepKind({
    schema: fields('a failing commit', { node: nodeName, commit: integer(1, 1_000_000), diskFull: z.boolean() }),
    draw: (dice) => ({ ...anyNode(dice), commit: dice.random.between(1, 20), diskFull: dice.random.chance(30) }),
    needsOneProcess: true,
    run: (stage, { node, commit, diskFull }) =>
      stage.simulated(node).failCommit(commit, diskFull ? 'storage_full' : 'storage_constraint'),
  }),
  failTurn: stepKind({
    schema: oneNode,
    // A turn with a slow disk takes the most events with it.
    draw: (dice) => ({ node: String((anyEarlier(dice, 'slowDisk') ?? anyNode(dice))['node']) }),
    needsOneProcess: true,
    async run(stage, { node }) {
      const simulated = stage.simulated(node);
      if (!simulated.isReady) return;
      await simulated.node.dispatcher.inTurn(() => {
        throw new InjectedFault('this turn was chosen to fail');
      });
    },
  }),
  hold: stepKind({
    schema: fields('a holder of HTLCs', { node: nodeName, ...contract.keephtlcs.input.shape }),
    draw: anyNode,
    run: ({ mesh }, { node, ...terms }) => mesh.hold(node, terms),
  }),
  release: stepKind({
    schema: oneNode,
    draw: (dice) => ({ node: String((anyEarlier(dice, 'hold') ?? anyNode(dice))['node']) }),
    run: ({ mesh }, { node }) => mesh.release(node),
  }),
  slowDisk: delay('diskDelayMs', integer(0, 10_000), [0, 20, 100, 500, 900]),
  skewClock: delay('clockSkewMs', integer(-365 * DAY_MS, 365 * DAY_MS), [0, -600_000, -5_000, 5_000, 600_000]),
  lagChain: delay('chainLagMs', integer(0, 10_000), [0, 100, 900, 3_000]),
  chainAway: stepKind({
    schema: oneNode,
    draw: anyNode,
    needsOneProcess: true,
    run: (stage, { node }) => void (stage.simulated(node).isChainAway = true),
  }),
  chainBack: stepKind({
    schema: oneNode,
    draw: (dice) => ({ ...anyNode(dice), ...anyEarlier(dice, 'chainAway') }),
    needsOneProcess: true,
    run: (stage, { node }) => void (stage.simulated(node).isChainAway = false),
  }),
};
