/** Shows the channels of another implementation as Runnel's API does. */
import { sumOf } from '../../../../../protocols/units.ts';
import type { Output } from '../../../../features/all/contract.ts';
import type { Channel } from '../driver.ts';

type Summary = Output<'channels'>['channels'][number];

/** `stateValue` is the implementation's own word for the state, since there is no statechart. */
export function summaryOf(channel: Channel, aliases: ReadonlyMap<string, string> = new Map()): Summary {
  const { ownState, isOnline, isOpener, isAnnounced, htlcs, spendableMsat, receivableMsat, ...same } = channel;
  const isUsable = channel.state === 'normal' && isOnline;
  return {
    ...same,
    alias: aliases.get(channel.nodeId),
    stateValue: ownState,
    connection: isOnline ? 'online' : 'offline',
    opener: isOpener ? 'local' : 'remote',
    announced: isAnnounced,
    spendableMsat: isUsable ? spendableMsat : 0n,
    receivableMsat: isUsable ? receivableMsat : 0n,
    numHtlcs: htlcs.length,
  };
}

export const isClosing = ({ state }: Channel): boolean => state === 'shuttingDown' || state === 'closing';

export function balancesOf(channels: readonly Channel[]): Output<'balance'>['channels'] {
  const normal = channels.filter(({ state }) => state === 'normal');
  const local = (some: readonly Channel[]) => sumOf(some.map(({ localMsat }) => localMsat));
  const htlcs = normal.flatMap((channel) => channel.htlcs);
  const inFlight = (isOffered: boolean) =>
    sumOf(htlcs.filter((htlc) => htlc.isOffered === isOffered).map(({ amountMsat }) => amountMsat));
  return {
    localMsat: local(normal),
    remoteMsat: sumOf(normal.map(({ remoteMsat }) => remoteMsat)),
    offeredHtlcsMsat: inFlight(true),
    receivedHtlcsMsat: inFlight(false),
    openingMsat: local(channels.filter(({ state }) => state === 'confirming')),
    closingMsat: local(channels.filter(isClosing)),
  };
}
