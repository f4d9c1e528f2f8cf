/** These steps are the payments that the operator of a routing node steers. */
import { fromString } from 'uint8arrays';
import { z } from 'zod';
import { sha256 } from '../../../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../../../protocols/hex.ts';
import { integer } from '../../../../api/fields.ts';
import { amount, fields, nodeName } from '../../../topology/fields.ts';
import { labelOfRebalance } from '../../simulated/invariants/circles.ts';
import { anyNode, anyTwo, stepKind, type Dice, type Stage } from '../step.ts';

const MAX_FEE_MSAT = 1_000_000n;
const position = integer(0, 1_000);
const amountMsat = amount('msat', 2n);

/** Many of these amounts exceed what one end of a channel has. */
const drawn = ({ random }: Dice) => ({
  amountMsat: random.between(2, random.pick([1_000_000, 100_000_000, 400_000_000])),
  position: random.between(0, 20),
});

/** Returns the node's open channels, beginning with the one at `position`. */
async function channelsFrom(stage: Stage, node: string, first: number): Promise<string[]> {
  const { channels } = await stage.api(node).channels({ state: 'normal' });
  return channels.map((_, index) => channels[(first + index) % channels.length]?.channelId ?? '');
}

/** Lets the peer begin a payment that leaves it only `leftMsat` in a channel. It must then forward over another one. */
async function drain(stage: Stage, node: string, channelId: string, leftMsat: bigint): Promise<void> {
  const { channels } = await stage.api(node).channels({ state: 'normal' });
  const { nodeId, receivableMsat = 0n } = channels.find((channel) => channel.channelId === channelId) ?? {};
  const peer = stage.mesh.nodes.find((each) => each.nodeId === nodeId);
  if (peer === undefined || receivableMsat <= leftMsat) return;
  const payment = { nodeId: stage.mesh.node(node).nodeId, amountMsat: receivableMsat - leftMsat };
  await stage.api(peer.name).keysend({ firstChannels: [channelId], ...payment });
}

export const steeredSteps = {
  rebalance: stepKind({
    schema: fields('a rebalance', {
      node: nodeName,
      amountMsat,
      position,
      byInvoice: z.boolean(),
      drained: z.boolean(),
    }),
    draw: (dice) => ({
      ...anyNode(dice),
      ...drawn(dice),
      byInvoice: dice.random.chance(25),
      drained: dice.random.chance(40),
    }),
    isUnattended: true,
    async run(stage, { node, byInvoice, drained, ...step }) {
      const [from, to] = await channelsFrom(stage, node, step.position);
      if (from === undefined || to === undefined) return;
      const api = stage.api(node);
      const terms = { amountMsat: step.amountMsat, maxFeeMsat: MAX_FEE_MSAT };
      if (drained) await drain(stage, node, to, step.amountMsat / 2n);
      if (byInvoice) {
        const { invoice } = await api.invoice({ amountMsat: step.amountMsat });
        await api.pay({ invoice, circular: true, firstChannels: [from], ...terms });
      } else {
        const { paymentHash } = await api.rebalance({ from, to, ...terms });
        await api.label({ paymentHash, label: labelOfRebalance(from, to, paymentHash) });
      }
    },
  }),
  sendRoutes: stepKind({
    schema: fields('a payment over given routes', { from: nodeName, to: nodeName, amountMsat, position }),
    draw: (dice) => ({ ...anyTwo(dice), ...drawn(dice) }),
    isUnattended: true,
    async run(stage, { from, to, ...step }) {
      const { invoice: target } = await stage.api(to).invoice({ amountMsat: step.amountMsat });
      const firstChannels = await channelsFrom(stage, from, step.position);
      const halves = [step.amountMsat / 2n, step.amountMsat - step.amountMsat / 2n];
      const [api, { nodeId }] = [stage.api(from), stage.mesh.node(to)];
      await Promise.all(
        halves.map(async (half, index) => {
          const terms = { amountMsat: half, maxFeeMsat: MAX_FEE_MSAT };
          const { routes } = await api.route({ nodeId, firstChannels: firstChannels.slice(index), ...terms });
          await api.sendroute({ target, route: routes[0], maxFeeMsat: MAX_FEE_MSAT });
        }),
      );
    },
  }),
  sendAmp: stepKind({
    schema: fields('an AMP payment', { from: nodeName, to: nodeName, amountMsat }),
    draw: (dice) => ({ ...anyTwo(dice), amountMsat: 3 * drawn(dice).amountMsat }),
    isUnattended: true,
    run: (stage, { from, to, ...step }) =>
      stage.api(from).keysend({ nodeId: stage.mesh.node(to).nodeId, amp: true, ...step }),
  }),
  payTerms: stepKind({
    schema: fields("a payment of an invoice with the caller's terms", {
      from: nodeName,
      to: nodeName,
      amountMsat,
      position,
      amp: z.boolean(),
    }),
    draw: (dice) => ({ ...anyTwo(dice), ...drawn(dice), amp: dice.random.chance(50) }),
    isUnattended: true,
    async run(stage, { from, to, amp, ...step }) {
      const routeHints = (await channelsFrom(stage, to, step.position)).slice(0, 1);
      const preimage = hexOf(sha256(fromString(`${from} ${to} ${step.amountMsat}`)));
      const terms = { amountMsat: step.amountMsat, routeHints, finalCltvDelta: 40 + step.position };
      const { invoice } = await stage.api(to).invoice({ ...terms, ...(amp ? { amp } : { preimage }) });
      const payment = { invoice, maxFeeMsat: MAX_FEE_MSAT, ...(amp && { amp, again: true }) };
      await Promise.all((amp ? [payment, payment] : [payment]).map((each) => stage.api(from).pay(each)));
    },
  }),
};
