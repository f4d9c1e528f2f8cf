/** A spliced channel has several fundings on which a revoked commitment could confirm. Towers must cover each. */
import { scidToParts } from '../../protocols/gossip/short-channel-id.ts';
import type { ChannelData, Funding, NegotiatedChannel } from '../channel/data.ts';
import { hasSigned } from '../channel/splice/attempts.ts';
import { beforeLastSplice, onSplice, splicesOf } from '../channel/splice/fundings.ts';

/** A reorg may bring a former funding back until its splice has this depth (BOLT 5, "General Nomenclature"). */
export const FORMER_FUNDING_BLOCKS = 100;

/**
 * Returns the outputs that a tower of the owner must watch while the best block has this height. The attempts of a dual
 * funding are not among them, since no commitment is revoked before the channel has settled on one.
 */
export function fundingsToCover(data: ChannelData, height: number): Funding[] {
  const { funding, formerFundings = [], confirmation, unlockedSplice } = data;
  if (funding === undefined) return [];
  const formers = formerFundings.filter((_, place) => {
    const next = formerFundings[place + 1]?.shortChannelId;
    const spentAt = next === undefined ? confirmation?.blockHeight : scidToParts(next).blockHeight;
    return spentAt === undefined || height - spentAt + 1 < FORMER_FUNDING_BLOCKS;
  });
  // A channel that has taken up a splice without a lock has it among the attempts too.
  const attempts = (unlockedSplice?.splices ?? splicesOf(data)).filter(hasSigned);
  const present = unlockedSplice === undefined ? [funding] : [];
  return [...present, ...[...attempts, ...formers].map((each) => each.funding)];
}

/**
 * Returns the channel on each funding that has the peer's oldest valid commitment. The commitment that is current when
 * a splice is signed or locked exists on both fundings, under one number.
 */
export function onFundingsToRevoke(channel: NegotiatedChannel): NegotiatedChannel[] {
  return [channel, ...splicesOf(channel).map((splice) => onSplice(channel, splice)), ...onFormerFundings(channel)];
}

function onFormerFundings(channel: NegotiatedChannel): NegotiatedChannel[] {
  const last = channel.formerFundings?.at(-1)?.lastRemoteCommitmentNumber ?? -1;
  const before = last >= channel.remoteRevocations ? beforeLastSplice(channel) : undefined;
  return before === undefined ? [] : [before, ...onFormerFundings(before)];
}
