/**
 * A spliced channel has several funding outputs, and a revoked commitment could spend any of them. Watchtowers must
 * therefore watch all of these outputs.
 */
import { scidToParts } from '../../protocols/gossip/short-channel-id.ts';
import type { ChannelData, Funding, NegotiatedChannel } from '../channel/data.ts';
import { hasSigned } from '../channel/splice/attempts.ts';
import { beforeLastSplice, onSplice, splicesOf } from '../channel/splice/funding-views.ts';

/**
 * We keep watching the previous funding output until the splice has this many confirmations. Before that, a reorg could
 * remove the splice and make the previous output spendable again (BOLT 5, "General Nomenclature").
 */
export const FORMER_FUNDING_BLOCKS = 100;

/**
 * Returns the funding outputs that our own watchtowers must watch at this block height. The competing RBF attempts of a
 * dual-funded open need no watching, because revocations begin only after one attempt is locked in.
 */
export function fundingOutputsToCover(data: ChannelData, height: number): Funding[] {
  const { funding, formerFundings = [], confirmation, unlockedSplice } = data;
  if (funding === undefined) return [];
  const formers = formerFundings.filter((_, place) => {
    const next = formerFundings[place + 1]?.shortChannelId;
    const spentAt = next === undefined ? confirmation?.blockHeight : scidToParts(next).blockHeight;
    return spentAt === undefined || height - spentAt + 1 < FORMER_FUNDING_BLOCKS;
  });
  // A closing channel switches to a confirmed splice without waiting for `splice_locked`, and saves its list of splices
  // in `unlockedSplice`. In that case the current funding output belongs to one of the saved splices, so we must not
  // add the output a second time.
  const attempts = (unlockedSplice?.splices ?? splicesOf(data)).filter(hasSigned);
  const present = unlockedSplice === undefined ? [funding] : [];
  return [...present, ...[...attempts, ...formers].map((each) => each.funding)];
}

/**
 * Returns one copy of the channel's data for each funding output that the peer's next revocation affects. Each copy
 * describes the channel as if that output were the only funding output.
 *
 * During a splice, the old and the new funding output each have a commitment with the same number. A single revocation
 * revokes both commitments.
 */
export function onFundingsToRevoke(channel: NegotiatedChannel): NegotiatedChannel[] {
  return [channel, ...splicesOf(channel).map((splice) => onSplice(channel, splice)), ...onFormerFundings(channel)];
}

function onFormerFundings(channel: NegotiatedChannel): NegotiatedChannel[] {
  const last = channel.formerFundings?.at(-1)?.lastRemoteCommitmentNumber ?? -1;
  const before = last >= channel.remoteRevocations ? beforeLastSplice(channel) : undefined;
  return before === undefined ? [] : [before, ...onFormerFundings(before)];
}
