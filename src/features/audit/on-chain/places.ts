/** Reads from a channel's data where its transactions have confirmed. */
import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import type { ChannelData, Funding } from '../../../../machines/channel/data.ts';
import { capacityAfter, splicesOf } from '../../../../machines/channel/splice/funding-views.ts';
import { fundingOutput } from '../../../../machines/commitment/funding.ts';
import { scidToParts } from '../../../../protocols/gossip/short-channel-id.ts';
import type { Sat } from '../../../../protocols/units.ts';

export interface FundingPlace {
  readonly funding: Funding;
  readonly fundingSatoshis: Sat;
  readonly remoteFundingPubkey: Uint8Array;
  /** A height from a short channel id may be out of date after a reorg. */
  readonly height: number;
}

type MaybeConfirmed = Omit<FundingPlace, 'height'> & { readonly height: number | undefined };

/** Returns the former funding outputs and the present one, oldest first. */
export function lockedFundingOutputs(data: ChannelData): MaybeConfirmed[] {
  const { funding, fundingSatoshis, remote, confirmation, formerFundings = [] } = data;
  if (funding === undefined || remote === undefined) return [];
  return [
    ...formerFundings.map((former) => ({
      ...former,
      height: former.shortChannelId === undefined ? undefined : scidToParts(former.shortChannelId).blockHeight,
    })),
    { funding, fundingSatoshis, remoteFundingPubkey: remote.fundingPubkey, height: confirmation?.blockHeight },
  ];
}

/** Returns the confirmed funding outputs, oldest first. */
export function fundingPlaces(data: ChannelData): FundingPlace[] {
  const pending = splicesOf(data).map((splice) => ({
    ...splice,
    fundingSatoshis: capacityAfter(data, splice),
    height: splice.confirmation?.blockHeight,
  }));
  return [...lockedFundingOutputs(data), ...pending].flatMap(({ height, ...place }) =>
    height === undefined ? [] : { ...place, height },
  );
}

/** A dishonest peer may have funded another script or amount than it agreed to. */
export function funds(transaction: Transaction, place: FundingPlace, { local }: ChannelData): boolean {
  const output = transaction.outs[place.funding.outputIndex];
  return (
    equals(transaction.getHash(), place.funding.txid) &&
    output?.value === place.fundingSatoshis &&
    equals(output.script, fundingOutput(local.fundingPubkey, place.remoteFundingPubkey).scriptPubkey)
  );
}

/** Returns the heights that the channel corrects in a reorg, the most important first. */
export function trackedHeights(data: ChannelData): number[] {
  const { fundingSpend, confirmation, foundSplices = [], outputs } = data;
  const confirmed = [
    fundingSpend,
    confirmation,
    ...splicesOf(data).map((splice) => splice.confirmation),
    ...outputs.map(({ spend }) => spend),
    ...foundSplices.toReversed(),
  ];
  return [...new Set(confirmed.flatMap((each) => each?.blockHeight ?? []))];
}
