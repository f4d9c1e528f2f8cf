/** These steps do what the owners of nodes do. */
import { z } from 'zod';
import { feeratePerKw, integer } from '../../../../api/fields.ts';
import { amount, fields, nodeName } from '../../../topology/fields.ts';
import type { Seeded } from '../../seeded.ts';
import { anyNode, anyPeers, anyTwo, stepKind, type Dice, type Stage } from '../step.ts';

const FEERATE_PER_KW = 1_000;
const ends = { from: nodeName, to: nodeName };
const peers = { a: nodeName, b: nodeName };
const payment = { ...ends, amountMsat: amount('msat', 1n) };

/** Most amounts fit. Some are too small for an output, and some are more than there is. */
const anyAmountMsat = (random: Seeded): number => random.between(1, 10 ** random.pick([1, 3, 5, 6, 6, 7, 7, 8, 8, 9]));

const anyPayment = (dice: Dice) => ({ ...anyTwo(dice), amountMsat: anyAmountMsat(dice.random) });

async function pay(stage: Stage, from: string, to: string, amountMsat: bigint, isHeld = false): Promise<void> {
  const { invoice = '' } = await stage.api(to)[isHeld ? 'holdinvoice' : 'invoice']({ amountMsat });
  await stage.api(from).pay({ invoice });
}

/** Returns the first channel of `a` with `b` that is in one of these states. */
async function channelOf(stage: Stage, a: string, b: string, states: readonly string[]): Promise<string | undefined> {
  const { nodeId } = stage.mesh.node(b);
  const { channels } = await stage.api(a).channels({});
  return channels.find((channel) => channel.nodeId === nodeId && states.includes(channel.state))?.channelId;
}

/** Settles or cancels the payments that a node holds. The payment hash chooses, so no chance is needed. */
export async function decide(stage: Stage, node: string, settlePercent: number): Promise<void> {
  const api = stage.api(node);
  const { invoices } = await api.invoices({ status: 'accepted' });
  await Promise.all(
    invoices
      .filter(({ hold }) => hold)
      .map(({ paymentHash }) =>
        parseInt(paymentHash.slice(0, 6), 16) % 100 < settlePercent
          ? api.settleinvoice({ paymentHash })
          : api.cancelinvoice({ paymentHash }),
      ),
  );
}

const closing = (force: boolean) =>
  stepKind({
    schema: fields('a close', peers),
    draw: anyPeers,
    async run(stage, { a, b }) {
      const channel = await channelOf(stage, a, b, ['confirming', 'normal']);
      if (channel === undefined) return;
      await stage.api(a).close(force ? { channel, force } : { channel, feeratePerKw: FEERATE_PER_KW });
    },
  });

export const workloadSteps = {
  wait: stepKind({ schema: fields('a wait', {}), run: () => {} }),
  pay: stepKind({
    schema: fields('a payment', payment),
    draw: anyPayment,
    isUnattended: true,
    run: (stage, { from, to, amountMsat }) => pay(stage, from, to, amountMsat),
  }),
  payHeld: stepKind({
    schema: fields('a held payment', payment),
    draw: anyPayment,
    isUnattended: true,
    run: (stage, { from, to, amountMsat }) => pay(stage, from, to, amountMsat, true),
  }),
  decide: stepKind({
    schema: fields('a decision', { node: nodeName, settlePercent: integer(0, 100).default(70) }),
    draw: (dice) => {
      const payees = dice.earlier.flatMap(({ kind, fields: { to } }) => (kind === 'payHeld' ? [String(to)] : []));
      return anyNode(payees.length === 0 ? dice : { ...dice, nodes: payees.slice(-3) });
    },
    run: (stage, { node, settlePercent }) => decide(stage, node, settlePercent),
  }),
  burst: stepKind({
    schema: fields('a burst', { ...payment, count: integer(1, 1_000) }),
    draw: (dice) => ({ ...anyPayment(dice), count: dice.random.between(3, 6) }),
    isUnattended: true,
    run: (stage, { from, to, amountMsat, count }) =>
      Promise.all(
        Array.from({ length: count }, (_, index) =>
          index % 2 === 0 ? pay(stage, from, to, amountMsat) : pay(stage, to, from, amountMsat / 2n + 1n),
        ),
      ),
  }),
  keysend: stepKind({
    schema: fields('a keysend', payment),
    draw: anyPayment,
    isUnattended: true,
    run: (stage, { from, to, amountMsat }) =>
      stage.api(from).keysend({ nodeId: stage.mesh.node(to).nodeId, amountMsat }),
  }),
  probe: stepKind({
    schema: fields('a probe', { ...payment, ofInvoice: z.boolean() }),
    draw: (dice) => ({ ...anyPayment(dice), ofInvoice: dice.random.chance(50) }),
    isUnattended: true,
    async run(stage, { from, to, amountMsat, ofInvoice }) {
      const made = ofInvoice ? await stage.api(to).invoice({ amountMsat }) : undefined;
      await stage.api(from).probe({ target: made?.invoice ?? stage.mesh.node(to).nodeId, amountMsat });
    },
  }),
  open: stepKind({
    schema: fields('an opening', {
      ...ends,
      capacitySat: amount('sat', 1n),
      pushPercent: integer(0, 90),
      private: z.boolean(),
    }),
    draw: (dice) => ({
      ...anyTwo(dice),
      capacitySat: dice.random.between(100_000, 1_500_000),
      pushPercent: dice.random.chance(60) ? dice.random.between(0, 50) : 0,
      private: dice.random.chance(10),
    }),
    async run(stage, { from, to, capacitySat, pushPercent, private: isPrivate }) {
      await stage.connect(from, to);
      await stage.api(from).open({
        nodeId: stage.mesh.node(to).nodeId,
        amountSat: capacitySat,
        pushMsat: capacitySat * 10n * BigInt(pushPercent),
        private: isPrivate,
        feeratePerKw: FEERATE_PER_KW,
      });
    },
  }),
  close: closing(false),
  forceClose: closing(true),
  bumpFee: stepKind({
    schema: fields('a higher fee', { node: nodeName, position: integer(0, 1_000), byPerKw: integer(1, 100_000) }),
    draw: (dice) => ({
      ...anyNode(dice),
      position: dice.random.between(0, 3),
      byPerKw: dice.random.between(1, 10 ** dice.random.between(1, 4)),
    }),
    async run(stage, { node, position, byPerKw }) {
      const { channels } = await stage.api(node).pending({});
      const waiting = channels
        .flatMap(({ closing, outputs }) => [closing?.bump, ...outputs.map(({ transaction }) => transaction)])
        .filter((each) => each !== undefined);
      const chosen = waiting[position % waiting.length];
      if (chosen !== undefined)
        await stage.api(node).bumpfee({ txid: chosen.txid, feeratePerKw: chosen.feeratePerKw + byPerKw });
    },
  }),
  setPolicy: stepKind({
    schema: fields('a policy', {
      ...peers,
      feeBaseMsat: amount('msat'),
      maxPpm: integer(11, 1_000_000).optional(),
      discountPpm: integer(0, 1_000_000).optional(),
      maxHtlcMsat: amount('msat').optional(),
      forwarding: z.enum(['on', 'off']).optional(),
    }),
    draw(dice) {
      const [pair, feeBaseMsat] = [anyPeers(dice), dice.random.between(0, 5_000)];
      // The fee's last digit chooses the other controls.
      const digit = feeBaseMsat % 10;
      return {
        ...pair,
        feeBaseMsat,
        maxPpm: dice.random.chance(60) ? dice.random.between(11, 20_000) : undefined,
        discountPpm: digit < 5 ? feeBaseMsat : undefined,
        maxHtlcMsat: digit === 5 ? 20_000_000 : undefined,
        forwarding: digit === 6 ? ('off' as const) : ('on' as const),
      };
    },
    async run(stage, { a, b, feeBaseMsat, maxPpm, discountPpm, maxHtlcMsat: htlcMaximumMsat, forwarding }) {
      const channel = await channelOf(stage, a, b, ['confirming', 'normal']);
      const following = maxPpm === undefined ? {} : { followBalance: true, minPpm: 10, maxPpm };
      const controls = { inboundFeeProportionalMillionths: discountPpm && -discountPpm, htlcMaximumMsat, forwarding };
      if (channel !== undefined) await stage.api(a).setpolicy({ channel, feeBaseMsat, ...following, ...controls });
    },
  }),
  setFeerate: stepKind({
    schema: fields('a feerate of commitments', { ...peers, feeratePerKw }),
    draw: (dice) => ({ ...anyPeers(dice), feeratePerKw: dice.random.pick([253, 500, 1_000, 2_500, 5_000]) }),
    needsOneProcess: true,
    run(stage, { a, b, feeratePerKw: wanted }) {
      const own = stage.simulated(a);
      if (!own.isUp) return;
      for (const { index: channelIndex } of own.node.channels.ofPeer(stage.mesh.node(b).nodeId))
        own.node.dispatcher.submit({
          to: 'channel',
          channelIndex,
          event: { type: 'setFeerate', feeratePerKw: wanted },
        });
    },
  }),
};
