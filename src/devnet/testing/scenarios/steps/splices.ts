/** These steps splice channels. */
import { z } from 'zod';
import { feeratePerKw, integer } from '../../../../api/fields.ts';
import type { Node } from '../../../../features/all/node.ts';
import type { LiveChannel } from '../../../../lightning/channels/live-channel.ts';
import type { SpliceOrder } from '../../../../lightning/channels/splicing/splicer.ts';
import { amount, fields, nodeName } from '../../../topology/fields.ts';
import { replacementOrder, spliceOrder, spliceWays } from '../../simulated/splices.ts';
import { anyEarlier, anyPeers, stepKind, type Stage } from '../step.ts';

const peers = { a: nodeName, b: nodeName };

async function splice(
  stage: Stage,
  a: string,
  b: string,
  orderFor: (channel: LiveChannel, node: Node) => SpliceOrder,
): Promise<void> {
  const own = stage.simulated(a);
  if (!own.isReady) return;
  const { node } = own;
  const channel = node.channels.ofPeer(stage.mesh.node(b).nodeId).find(({ lifecycle }) => lifecycle === 'normal');
  if (channel !== undefined) await node.splicer.splice(channel, orderFor(channel, node));
}

export const spliceSteps = {
  splice: stepKind({
    schema: fields('a splice', { ...peers, way: z.enum(spliceWays), amountSat: amount('sat', 1n), feeratePerKw }),
    draw: (dice) => ({
      ...anyPeers(dice),
      way: dice.random.pick(spliceWays),
      amountSat: dice.random.between(1_000, 500_000),
      feeratePerKw: dice.random.pick([253, 1_000, 2_500]),
    }),
    needsOneProcess: true,
    run: (stage, { a, b, way, amountSat, feeratePerKw: perKw }) =>
      splice(stage, a, b, (channel, node) => spliceOrder(node, channel, way, amountSat, perKw)),
  }),
  bumpSplice: stepKind({
    schema: fields('an RBF attempt of a splice', { ...peers, byPerKw: integer(0, 100_000) }),
    draw: (dice) => {
      const { a, b } = anyEarlier(dice, 'splice') ?? anyPeers(dice);
      return { a: String(a), b: String(b), byPerKw: dice.random.pick([0, 100, 2_000]) };
    },
    needsOneProcess: true,
    run: (stage, { a, b, byPerKw }) => splice(stage, a, b, (channel) => replacementOrder(channel, byPerKw)),
  }),
};
