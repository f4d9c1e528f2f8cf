/**
 * A spliced channel has several funding outputs that a revoked commitment could spend. Watchtowers must cover all of
 * them.
 */
import { scidToParts } from '../../protocols/gossip/short-channel-id.ts';
import type { ChannelData, Funding, NegotiatedChannel } from '../channel/data.ts';
import { hasSigned } from '../channel/splice/attempts.ts';
import { beforeLastSplice, onSplice, splicesOf } from '../channel/splice/funding-views.ts';

/**
 * Until a splice has this depth, a reorg could remove it and revive the previous funding output (BOLT 5, "General
 * Nomenclature").
 */
export const FORMER_FUNDING_BLOCKS = 100;

/**
 * Returns the funding outputs that our own watchtowers must watch at this block height. Dual-funding RBF attempts are
 * excluded, since no commitment is revoked before one attempt is locked in.
 */
export function fundingOutputsToCover(data: ChannelData, height: number): Funding[] {
  const { funding, formerFundings = [], confirmation, unlockedSplice } = data;
  if (funding === undefined) return [];
  const formers = formerFundings.filter((_, place) => {
    const next = formerFundings[place + 1]?.shortChannelId;
    const spentAt = next === undefined ? confirmation?.blockHeight : scidToParts(next).blockHeight;
    return spentAt === undefined || height - spentAt + 1 < FORMER_FUNDING_BLOCKS;
  });
  // If the channel switched to a splice that was not locked, `unlockedSplice.splices` already includes the current
  // funding output.
  const attempts = (unlockedSplice?.splices ?? splicesOf(data)).filter(hasSigned);
  const present = unlockedSplice === undefined ? [funding] : [];
  return [...present, ...[...attempts, ...formers].map((each) => each.funding)];
}

/**
 * Returns a view of the channel for each funding output on which the peer's oldest unrevoked commitment exists. During
 * a splice, the same commitment number is signed for both the old and the new funding output.
 */
export function onFundingsToRevoke(channel: NegotiatedChannel): NegotiatedChannel[] {
  return [channel, ...splicesOf(channel).map((splice) => onSplice(channel, splice)), ...onFormerFundings(channel)];
}

function onFormerFundings(channel: NegotiatedChannel): NegotiatedChannel[] {
  const last = channel.formerFundings?.at(-1)?.lastRemoteCommitmentNumber ?? -1;
  const before = last >= channel.remoteRevocations ? beforeLastSplice(channel) : undefined;
  return before === undefined ? [] : [before, ...onFormerFundings(before)];
}
