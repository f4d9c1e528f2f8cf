import type { Msat } from '../../../protocols/units.ts';
import { formatMsat } from '../../common/amounts.ts';
/** Puts into words why a payment would not arrive, and what the owner can do about it. */
import type { Obstacle } from '../../lightning/slots.ts';
import type { BuyerParts } from './parts.ts';
import type { Hindrance, Refusal, Room } from './room.ts';

export const BUY = 'It needs inbound liquidity: buy a channel with `runnel liquidity buy <sat>`';
const OFFLINE = 'Some of its channels are offline: see `runnel channels`';

const ADVICE: Readonly<Record<Hindrance, string>> = {
  chain: 'see in `runnel doctor` why the node gets no blocks',
  offline: 'see in `runnel channels` which peer is away, and `runnel connect` to it, or get a channel with another',
  new: 'wait for the confirmations of the channel that `runnel channels` shows',
  busy: 'see in `runnel channels` which payments stay in flight, or get another channel',
  splice: 'wait for the confirmations of the splice, or raise channel.max_unbacked_sat',
  trust: 'wait for the confirmations of the new channel, or raise liquidity.max_trusted_sat',
  risk: 'see in `runnel balance --risk` which limit is reached, and raise it or wait',
};

const untilSplice = ({ reserve }: BuyerParts): string =>
  `until a splice has its confirmations, since channel.max_unbacked_sat allows only ${reserve.maxUnbackedSat} sat in that channel`;

const untilConfirmed = (trustLeftMsat: Msat): string =>
  `until the new channel confirms, since liquidity.max_trusted_sat allows only ${formatMsat(trustLeftMsat)} sat more`;

/** The channels have the room, but the payment may come over one that refuses it. */
export function refusedByOne(parts: BuyerParts, refusal: Refusal, trustLeftMsat: Msat): Obstacle {
  const reasons: Readonly<Record<Refusal, string>> = {
    unbought: 'if it comes over a new channel that nobody has paid for, which takes only a payment that buys it',
    funding: 'if it comes over a new channel whose funding is neither in a block nor in the mempool',
    splice: untilSplice(parts),
    trust: untilConfirmed(trustLeftMsat),
    risk: 'if it comes over a channel in which the limits on money at risk allow less',
  };
  return { kind: 'possible', reason: reasons[refusal] };
}

export const withoutCoins = ({ reserve }: BuyerParts): Obstacle => ({
  kind: 'lasting',
  reason: `yet, since without confirmed coins for the fees of a claim the node takes at most ${reserve.maxUnbackedSat} sat at a time`,
  advice: 'send coins to an address of `runnel newaddress`, or raise channel.max_unbacked_sat',
});

export const tooSmall = ({ leastMsat }: Room): Obstacle => ({
  kind: 'lasting',
  reason: `as it is, since no peer of the node forwards less than ${formatMsat(leastMsat)} sat`,
  advice: `ask for ${formatMsat(leastMsat)} sat or more, or get a channel with a peer that forwards less`,
});

export const overbooked = (lackMsat: Msat, remedy: string): Obstacle => ({
  kind: 'possible',
  reason: `if other open invoices are paid first, since the node then lacks room for ${formatMsat(lackMsat)} sat. ${remedy}`,
});

function shortOf({ nowMsat }: Room, ...remarks: readonly string[]): string {
  const amount = nowMsat === 0n ? 'nothing' : `only ${formatMsat(nowMsat)} sat`;
  return `yet, since the node can receive ${amount}. ${remarks.join('. ')}`;
}

/** The channels lack the room for good. */
export const lacking = (room: Room, remedy: string): Obstacle => ({
  kind: 'lasting',
  reason: room.hindrances.includes('offline') ? shortOf(room, OFFLINE, remedy) : shortOf(room, remedy),
});

/** The channels have the room, but not now. */
export function hindered(parts: BuyerParts, room: Room, trustLeftMsat: Msat): Obstacle {
  const [hindrance] = room.hindrances;
  if (hindrance === undefined)
    return {
      kind: 'lasting',
      reason: shortOf(room, 'The rest is in unannounced channels that the invoice does not name'),
    };
  const reasons: Readonly<Record<Hindrance, string>> = {
    chain: 'until the node has read the latest blocks',
    offline: shortOf(room, OFFLINE),
    new: shortOf(room, 'A new channel with enough room is about to confirm'),
    busy: shortOf(room, 'Payments in flight take the rest'),
    splice: untilSplice(parts),
    trust: untilConfirmed(trustLeftMsat),
    risk: shortOf(room, 'The limits on money at risk allow no more'),
  };
  return { kind: 'passing', reason: reasons[hindrance], advice: ADVICE[hindrance] };
}
