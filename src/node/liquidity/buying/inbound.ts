import { affordableMsat } from '../../../../machines/channel/balances.ts';
import { negotiated } from '../../../../machines/channel/context.ts';
import { HtlcTable } from '../../../../machines/htlc/htlc-table.ts';
import { sumOf, type Msat } from '../../../../protocols/units.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { hasFunding } from '../../chain/trusted-fundings.ts';
import type { BuyerParts } from './parts.ts';
import type { Purchases } from './purchases.ts';
import type { Trust } from './trust.ts';

/** Strangers can open unfunded channels for nothing, so only so many are looked for in the mempool. */
const MAX_LOOKS = 4;

/** Returns the peer's balance above its reserve and the commitment's fee. HTLCs in flight do not count: jamming must not make the node buy. */
const roomOf = ({ data }: LiveChannel): Msat => affordableMsat(negotiated(data), NO_HTLCS, 'remote');
const NO_HTLCS = new HtlcTable();

const isOpen = ({ lifecycle }: LiveChannel): boolean => lifecycle === 'normal' || lifecycle === 'confirming';

/** Returns how much of an amount the funded channels could not receive, even if all their peers were online. */
export function lackingMsat({ channels }: BuyerParts, trust: Trust, amountMsat: Msat): Msat {
  let lackMsat = amountMsat;
  for (const channel of channels.all()) {
    if (isOpen(channel) && channel.isFunded && !trust.isUnbought(channel)) lackMsat -= roomOf(channel);
    if (lackMsat <= 0n) return 0n;
  }
  return lackMsat;
}

/** Returns what the channels whose funding waits in the mempool will be able to receive. */
export async function comingMsat({ channels, chain }: BuyerParts, purchases: Purchases): Promise<Msat> {
  const waiting = [...channels.all()].filter(({ lifecycle, isFunded }) => lifecycle === 'confirming' && !isFunded);
  const rooms = waiting.map(async (channel, place) => {
    const isOurs =
      channel.data.isOpener || purchases.ofChannel(channel.index).some(({ state }) => state === 'confirming');
    const mayLook = chain.light === undefined && place >= waiting.length - MAX_LOOKS;
    return isOurs || (mayLook && (await hasFunding(chain, channel).catch(() => false))) ? roomOf(channel) : 0n;
  });
  return sumOf(await Promise.all(rooms));
}
