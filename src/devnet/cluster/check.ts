/** Checks whether every node has exactly what the payments should have left it. */
import { toMsat, type Msat, type Sat } from '../../../protocols/units.ts';
import { formatMsat, formatSat } from '../../common/amounts.ts';
import { isWithin, roundingMsat } from './foreign/rounding.ts';
import type { PaymentOutcome } from './payments.ts';
import { channelBalance, channelEnds, type NodeSnapshot } from './snapshot.ts';

/** A payment to `buyer` has bought this channel. */
export interface Sale {
  readonly provider: string;
  readonly buyer: string;
  readonly capacitySat: Sat;
  readonly priceMsat: Msat;
  readonly fundingFeeSat: Sat;
}

const NO_SALE: Sale = { provider: '', buyer: '', capacitySat: 0n, priceMsat: 0n, fundingFeeSat: 0n };

/** Returns one line for each difference, or nothing if all balances are right to the msat. */
export function findProblems(
  before: readonly NodeSnapshot[],
  after: readonly NodeSnapshot[],
  outcomes: readonly PaymentOutcome[],
  sale = NO_SALE,
): string[] {
  return [
    ...outcomes.flatMap((outcome) => paymentProblems(outcome, tellsRoutes(after, outcome.from), sale)),
    ...balanceProblems(before, after, outcomes, sale),
    ...channelProblems(before, after),
  ];
}

/** Returns what each node should have gained in its channels, in msat, by name. A payer's gain is negative. */
export function expectedGains(
  nodes: readonly NodeSnapshot[],
  outcomes: readonly PaymentOutcome[],
): Map<string, bigint> {
  const gains = new Map(nodes.map(({ name }) => [name, 0n]));
  const nameOf = new Map(nodes.map(({ id, name }) => [id, name]));
  const add = (name: string, amountMsat: Msat): unknown => gains.set(name, (gains.get(name) ?? 0n) + amountMsat);
  for (const outcome of outcomes) {
    if (outcome.status !== 'succeeded') continue;
    add(outcome.from, -outcome.amountMsat - outcome.feeMsat);
    add(outcome.to, outcome.amountMsat);
    for (const hops of outcome.parts) {
      for (const { nodeId, feeMsat } of hops.slice(0, -1)) add(nameOf.get(nodeId) ?? nodeId, feeMsat);
    }
  }
  return gains;
}

/** Returns what each node earned by forwarding, in msat, by node id. */
export function earnings(outcomes: readonly PaymentOutcome[]): Map<string, bigint> {
  const earned = new Map<string, bigint>();
  for (const { nodeId, feeMsat } of outcomes.flatMap(({ parts }) => parts.flatMap((hops) => hops.slice(0, -1)))) {
    earned.set(nodeId, (earned.get(nodeId) ?? 0n) + feeMsat);
  }
  return earned;
}

/** Core Lightning and eclair do not tell what each hop of a payment took. */
const tellsRoutes = (nodes: readonly NodeSnapshot[], payer: string): boolean =>
  !nodes.some(
    ({ name, implementation }) => name === payer && (implementation === 'cln' || implementation === 'eclair'),
  );

/**
 * Returns what each node should have gained, by name. Where routes are missing, each node's own word for what it has
 * earned stands in for them. The sum of all gains then shows whether the payers paid just that.
 */
function gainsOf(
  before: readonly NodeSnapshot[],
  after: readonly NodeSnapshot[],
  outcomes: readonly PaymentOutcome[],
): Map<string, bigint> {
  if (outcomes.every(({ from }) => tellsRoutes(after, from))) return expectedGains(after, outcomes);
  const gains = expectedGains(
    after,
    outcomes.map((outcome) => ({ ...outcome, parts: [] })),
  );
  for (const [index, { name, earnedMsat = 0n }] of after.entries()) {
    gains.set(name, (gains.get(name) ?? 0n) + earnedMsat - (before[index]?.earnedMsat ?? 0n));
  }
  return gains;
}

function paymentProblems(outcome: PaymentOutcome, hasRoutes: boolean, sale: Sale): string[] {
  const { from, to, status, amountMsat, receivedMsat, feeMsat, parts, failure } = outcome;
  const what = `the payment of ${formatMsat(amountMsat)} from ${from} to ${to}`;
  if (status !== 'succeeded') return [`${what} is ${status}${failure === undefined ? '' : `: ${failure}`}`];
  const problems: string[] = [];
  if (receivedMsat !== amountMsat - (to === sale.buyer ? sale.priceMsat : 0n))
    problems.push(
      `${what} succeeded, but ${to} received ${receivedMsat === undefined ? 'nothing' : formatMsat(receivedMsat)}`,
    );
  if (!hasRoutes) return problems;
  const delivered = parts.reduce((sum, hops) => sum + (hops.at(-1)?.amountMsat ?? 0n), 0n);
  if (delivered !== amountMsat) problems.push(`the routes of ${what} deliver ${formatMsat(delivered)}`);
  const fees = parts.flat().reduce((sum, hop) => sum + hop.feeMsat, 0n);
  if (fees !== feeMsat)
    problems.push(`the routes of ${what} cost ${formatMsat(fees)} in fees, but ${from} paid ${formatMsat(feeMsat)}`);
  return problems;
}

function balanceProblems(
  before: readonly NodeSnapshot[],
  after: readonly NodeSnapshot[],
  outcomes: readonly PaymentOutcome[],
  { provider, buyer, capacitySat, priceMsat, fundingFeeSat }: Sale,
): string[] {
  const problems: string[] = [];
  const gains = gainsOf(before, after, outcomes);
  // Where routes are missing, the provider's own word for its earnings includes the price.
  const deductedMsat = outcomes.every(({ from }) => tellsRoutes(after, from)) ? priceMsat : 0n;
  gains.set(provider, (gains.get(provider) ?? 0n) + toMsat(capacitySat) + deductedMsat);
  gains.set(buyer, (gains.get(buyer) ?? 0n) - priceMsat);
  let sum = -toMsat(capacitySat);
  for (const [index, node] of after.entries()) {
    const earlier = before[index];
    if (earlier === undefined) continue;
    const gained = channelBalance(node) - channelBalance(earlier);
    const expected = gains.get(node.name) ?? 0n;
    sum += gained;
    if (!isWithin(gained - expected, roundingMsat(node, after)))
      problems.push(`${node.name}'s channels gained ${formatMsat(gained)}, expected ${formatMsat(expected)}`);
    if (node.onchainSat !== earlier.onchainSat - (node.name === provider ? capacitySat + fundingFeeSat : 0n)) {
      problems.push(
        `${node.name}'s on-chain balance changed from ${formatSat(earlier.onchainSat)} to ` +
          `${formatSat(node.onchainSat)} during off-chain payments`,
      );
    }
  }
  if (sum !== 0n)
    problems.push(`all channels together gained ${formatMsat(sum)}, but payments must not change their total`);
  return problems;
}

/** Checks that each channel still exists and holds the amount that it was funded with, held HTLCs included. */
function channelProblems(before: readonly NodeSnapshot[], after: readonly NodeSnapshot[]): string[] {
  const problems: string[] = [];
  const now = new Set(channelEnds(after).map(({ channel }) => channel.channelId));
  for (const { channel, opener, accepter } of channelEnds(before)) {
    if (!now.has(channel.channelId))
      problems.push(`the channel ${channel.shortChannelId} of ${opener.name} and ${accepter.name} is no longer normal`);
  }
  const inHtlcs = new Map(
    channelEnds(before)
      .filter(({ channel }) => channel.numHtlcs > 0)
      .map(({ channel }) => [channel.channelId, toMsat(channel.capacitySat) - channel.localMsat - channel.remoteMsat]),
  );
  for (const { channel, opener, accepter } of channelEnds(after)) {
    const held = channel.localMsat + channel.remoteMsat + (inHtlcs.get(channel.channelId) ?? 0n);
    const funded = toMsat(channel.capacitySat);
    if (held === funded) continue;
    problems.push(
      `the channel ${channel.shortChannelId} of ${opener.name} and ${accepter.name} holds ${formatMsat(held)} of ` +
        `${formatMsat(funded)}`,
    );
  }
  return problems;
}
