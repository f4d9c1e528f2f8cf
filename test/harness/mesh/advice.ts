/** A user who reads the message of a failed payment, and does what it says. It knows nothing but that text. */
import { ownIdOf } from '../../../machines/channel/announcement/short-ids.ts';
import { formatScid } from '../../../protocols/gossip/short-channel-id.ts';
import { toSatCeil, type Msat } from '../../../protocols/units.ts';
import { ungrouped } from '../../../src/common/amounts.ts';
import type { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';

/** A payment as the user asks for it. Advice changes these fields, or the mesh. */
export interface Wish {
  readonly mesh: Mesh;
  readonly payer: MeshNode;
  readonly payee: MeshNode;
  amountMsat: Msat;
  isKeysend: boolean;
  maxFeeMsat?: Msat;
  maxCltvExpiryDelta?: number;
  maxParts?: number;
  /** The payment is made with a token that has this budget. */
  budgetMsat?: Msat;
  /** Ends the payments that other nodes hold. */
  endHeld(): Promise<void>;
}

const AMOUNT = '([0-9.]+ m?sat)';
const SCID = /[0-9]+x[0-9]+x[0-9]+/g;

/** The causes that a message may name. A capture is part of the cause, and any other figure is not. */
const CAUSES: Readonly<Record<string, RegExp>> = {
  'no channel': /this node has no channel to pay from/,
  balance: /too little balance on our side/,
  "parts' commitment fee": /msat to remain/,
  'in-flight limit': /accepts at most .* in flight/,
  'value in flight': /use up the limit on the value in flight/,
  'HTLC count': /reached their limit of HTLCs in flight|HTLCs offered at once/,
  'dust exposure': /too small for an output|fee and dust/,
  "opener's fee": /expected the opener to keep/,
  pending: /is not open yet/,
  offline: /the peer of .* is (?:offline|not connected)/,
  parts: /this amount needs more than/,
  'CLTV limit': /locks funds for more than/,
  'fee limit': /costs more than the fee limit/,
  budget: /the budget of the token/,
  'empty graph': /graph has no channels/,
  'unknown payee': /no channel to the payee is known\./,
  'no hints': /invoice has no route hints/,
  disconnected: /no known path connects/,
  disabled: /channel (\S+) (?:is disabled|has no channel_update)/,
  'HTLC minimum': /has an HTLC minimum of|below the HTLC minimum/,
  'too small': /carries at most|this amount and its fees/,
  'remote balance': /(\S+ could not forward the payment to \S+): their channel has too little/,
  'remote offline': /(\S+ could not forward the payment to \S+): \S+ is offline/,
  busy: /stayed full/,
};

/** The other causes need several parts over one channel, which is rare. */
export const COMMON_CAUSES: readonly string[] = Object.keys(CAUSES).filter(
  (name) => name !== 'busy' && name !== "parts' commitment fee",
);

/** Returns the names of the causes in a message, each with the channel or hop that it concerns. */
export function causesIn(message: string): string[] {
  const causes = Object.entries(CAUSES).flatMap(([name, pattern]) => {
    const [found, where] = pattern.exec(message) ?? [];
    return found === undefined ? [] : [where === undefined ? name : `${name}: ${where}`];
  });
  if (causes.length === 0) throw new Error(`the message names no known cause: ${message}`);
  return causes;
}

function msatOf(text = ''): Msat {
  const [number = '', unit] = text.split(' ');
  return BigInt(Math.round(Number(number) * (unit === 'sat' ? 1_000 : 1)));
}

/** Gives gossip and reconnections their time. */
export const rest = (mesh: Mesh): Promise<void> => mesh.runFor(150_000);

async function open({ mesh, amountMsat }: Wish, from: MeshNode, to: MeshNode, announce = false): Promise<void> {
  mesh.heal(from, to);
  // The peer may allow only a tenth of the capacity in flight.
  await mesh.outcome(mesh.openChannel(from, to, 100_000n + 12n * toSatCeil(amountMsat), { announce }));
  await confirm(mesh);
}

export async function confirm(mesh: Mesh): Promise<void> {
  await mesh.mine(6);
  await rest(mesh);
}

/** Restarts a node with another `channel.max_dust_exposure_sat`. */
export async function setDustLimit(mesh: Mesh, node: MeshNode, maxDustHtlcExposureMsat: Msat): Promise<void> {
  node.options = { channelPolicy: { ...node.node.options.channelPolicy, maxDustHtlcExposureMsat } };
  node.crash();
  node.start();
  await rest(mesh);
}

async function reconnect({ mesh }: Wish, a: MeshNode, b: MeshNode): Promise<void> {
  mesh.heal(a, b);
  await mesh.outcome(mesh.connect(a, b));
  await rest(mesh);
}

const endsOf = (mesh: Mesh, scid: string): MeshNode[] =>
  mesh.nodes.filter(({ node }) =>
    [...node.channels.all()].some(({ data }) => formatScid(ownIdOf(data) ?? 0n) === scid),
  );

/** A message names a node by its alias, or else by the first digits of its id. */
const nodeNamed = (mesh: Mesh, name = ''): MeshNode =>
  mesh.nodes.find(({ nodeId }) => /^0[23]/.test(name) && nodeId.startsWith(name.replace(/\W.*/, ''))) ??
  mesh.named(name);

const hopIn = (mesh: Mesh, message: string): [MeshNode, MeshNode] => {
  const [, from, to] = /(\S+) could not forward the payment to (\S+):/.exec(message) ?? [];
  return [nodeNamed(mesh, from), nodeNamed(mesh, to)];
};

type Action = (wish: Wish, figure: string | undefined, message: string) => unknown;

const openToPayee: Action = (wish) => open(wish, wish.payer, wish.payee);

/** What the user does for each piece of advice. The key must match a whole alternative of a sentence. */
const ACTIONS: Readonly<Record<string, Action>> = {
  [`try an amount of at (?:most|least) ${AMOUNT}`]: (wish, figure) => (wish.amountMsat = msatOf(figure)),
  [`(?:raise|lower) the fee limit \\(--max-fee\\) to ${AMOUNT}`]: (wish, figure) => (wish.maxFeeMsat = msatOf(figure)),
  'raise the CLTV limit \\(--max-cltv\\) to ([0-9]+) blocks': (wish, figure) =>
    (wish.maxCltvExpiryDelta = Number(figure)),
  'allow ([0-9]+) parts \\(maxParts\\) with an invoice that supports MPP': (wish, figure) =>
    (wish.maxParts = Number(figure)),
  'pay an invoice, which can be split into parts|ask for an invoice with route hints': (wish) => {
    wish.isKeysend = false;
    delete wish.maxParts;
  },
  [`the amount alone exceeds that by ${AMOUNT}`]: (wish, figure) => {
    wish.budgetMsat = (wish.budgetMsat ?? 0n) + msatOf(figure) + (wish.maxFeeMsat ?? 0n);
    wish.maxFeeMsat ??= 0n;
  },
  'open (?:a channel to the payee|a channel that avoids this hop|another channel|a channel with `runnel open`)':
    openToPayee,
  'for this amount, open (?:a channel that avoids this hop|another channel)': openToPayee,
  'add the missing balance by receiving a payment or opening another channel': openToPayee,
  'for this amount, \\S+ may need more inbound liquidity': (wish, _, message) =>
    open(wish, ...hopIn(wish.mesh, message), true),
  'wait until the channel has left `runnel pending`': async (wish) => {
    wish.mesh.links.heal();
    await confirm(wish.mesh);
  },
  'wait until the payments in flight have ended': (wish) => wish.endHeld(),
  [`raise the setting channel.max_dust_exposure_sat to ${AMOUNT}`]: ({ mesh, payer }, figure) =>
    setDustLimit(mesh, payer, msatOf(figure)),
  'reconnect with (`runnel connect .*`)': async (wish, commands = '') => {
    for (const [nodeId] of commands.matchAll(/[0-9a-f]{66}/g))
      await reconnect(wish, wish.payer, nodeNamed(wish.mesh, nodeId));
  },
  'try again when \\S+ is online': (wish, _, message) => reconnect(wish, ...hopIn(wish.mesh, message)),
  'try again when gossip shows that channel as enabled': async (wish, _, message) => {
    for (const [scid] of message.matchAll(SCID)) {
      const [a, b] = endsOf(wish.mesh, scid);
      if (a !== undefined && b !== undefined) await reconnect(wish, a, b);
    }
  },
  'connect to a peer that has the graph': async (wish) => {
    const { mesh, payer } = wish;
    const [a, b] = mesh.nodes.filter((node) => node !== payer) as [MeshNode, MeshNode];
    if (a.node.graph.channelCount === 0) await open(wish, a, b, true);
    await reconnect(wish, payer, a);
  },
};

/** These sentences promise nothing. */
const REMARK =
  /^(No other route is left|The payment timed out|No further attempt was made, because .*|A (smaller|larger) amount may .*|The peer opened this channel, .*)$/;

/** Follows every sentence of advice in the message, and one alternative of each. Throws for advice that it does not know. */
export async function followAdvice(wish: Wish, shown: string, choose: (count: number) => number): Promise<void> {
  const message = ungrouped(shown);
  const [, ...sentences] = message.split('. ').filter((sentence) => !REMARK.test(sentence));
  if (sentences.length === 0) throw new Error(`the message has no advice: ${message}`);
  for (const sentence of sentences) {
    const alternatives = sentence.split(', or ').map((text) => {
      for (const [pattern, action] of Object.entries(ACTIONS)) {
        const match = new RegExp(`^(?:${pattern})$`, 'i').exec(text);
        if (match !== null) return () => action(wish, match[1], message);
      }
      throw new Error(`unknown advice "${text}" in: ${message}`);
    });
    await alternatives[choose(alternatives.length)]?.();
  }
}
