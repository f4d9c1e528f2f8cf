/** Says in words what the rows of a sequence mean, and what it lacks. The pages and the command line share this. */
import type { Msat, NodeId } from '../../../protocols/units.ts';
import type { Gap, Row } from './sequence.ts';
import type { Outcome } from './trace.ts';

export interface Wording {
  nameOf(nodeId: NodeId): string;
  /** Writes an amount with its unit. */
  formatMsat(amountMsat: Msat): string;
}

export const OUTCOME_WORDS: Readonly<Record<Outcome, string>> = {
  inFlight: 'in flight',
  dropped: 'dropped unsigned',
  paid: 'paid',
  failed: 'failed',
  noOutput: 'had no output on chain',
  claimed: 'paid on chain',
  timedOut: 'timed out on chain',
  punished: 'claimed as a penalty',
};

export const PARTLY_SEARCHED =
  'Older entries were searched only where a payment, an invoice or a forward has this hash, so an old HTLC that ' +
  'failed may be missing.';

export function rowWords(row: Row, wording: Wording): string {
  const { step, peerId, isRepeated, isUnreceived } = row;
  const others = step.numOtherHtlcs === 1 ? '1 other HTLC' : `${step.numOtherHtlcs} other HTLCs`;
  return [
    `${wording.nameOf(step.actorId)}${actionOf(row, wording)}.`,
    step.numOtherHtlcs > 0 && `Shared with ${others}.`,
    isRepeated && 'Sent again.',
    isUnreceived && `Not in ${wording.nameOf(peerId)}'s journal.`,
  ]
    .filter(Boolean)
    .join(' ');
}

function actionOf({ step, peerId, htlcs }: Row, { nameOf, formatMsat }: Wording): string {
  const peer = nameOf(peerId);
  const { commitmentNumber: number, blockHeight } = step;
  const named = (keys: readonly string[]): string => {
    const ids = htlcs.filter(({ key }) => keys.includes(key)).map(({ htlcId }) => htlcId);
    return ids.length === 0 ? 'the HTLC' : `HTLC${ids.length > 1 ? 's' : ''} ${ids.join(', ')}`;
  };
  const [added, removed] = [named(step.added), named(step.removed)];
  const changes = (ifAdded: string, ifRemoved: string): string =>
    [step.added.length > 0 && `${ifAdded} ${added}`, step.removed.length > 0 && `${ifRemoved} ${removed}`]
      .filter(Boolean)
      .join(' and ');
  switch (step.kind) {
    case 'update_add_htlc':
      return ` offers ${added} of ${formatMsat(htlcs[0]?.amountMsat ?? 0n)}`;
    case 'update_fulfill_htlc':
      return ` reveals the preimage of ${removed}`;
    case 'update_fail_htlc':
      return ` fails ${removed}`;
    case 'update_fail_malformed_htlc':
      return ` fails ${removed} because its onion is malformed`;
    case 'commitment_signed':
      return ` signs ${peer}'s commitment ${number}, ${changes('with', 'without')}`;
    case 'revoke_and_ack':
      return ` revokes its commitment ${number}, ${changes('which lacked', 'which had')}`;
    case 'disconnected':
      return ` loses the connection to ${peer}`;
    case 'restarted':
      return ' restarts';
    case 'channelFailed':
      return ` fails the channel with ${peer}, which must now close on chain`;
    case 'closedOnChain':
      return `'s commitment ${number} closes the channel in block ${blockHeight}`;
    case 'reorganized':
      return `'s transaction is removed from block ${blockHeight} by a reorg`;
    case 'claimed':
      return ` claims ${removed} with the preimage in block ${blockHeight}`;
    case 'timedOut':
      return ` reclaims ${removed} after its expiry, in block ${blockHeight}`;
    case 'punished':
      return ` claims ${removed} as a penalty in block ${blockHeight}, since ${peer} had revoked that commitment`;
  }
}

/** Returns a sentence for each gap, and one for all nodes whose other channels are unknown. */
export function gapWords(gaps: readonly Gap[], { nameOf }: Pick<Wording, 'nameOf'>): string[] {
  const unknown = gaps.filter(({ kind }) => kind === 'otherChannels').map(({ nodeId }) => nameOf(nodeId));
  const sentences = gaps.flatMap((gap) => {
    const name = nameOf(gap.nodeId);
    switch (gap.kind) {
      case 'pruned':
        return `${name}'s journal of ${gap.channel.name} begins after the payment did: its older entries were dropped.`;
      case 'cut':
        return `${name}'s journal of ${gap.channel.name} continues beyond what is shown, so messages may be missing and outcomes out of date.`;
      case 'oneEnd':
        return `${gap.channel.name} is shown without ${name}'s journal, so nothing says when or whether ${name} received a message.`;
      case 'clock':
        return `${name}'s clock was behind a peer's. The order follows from the messages, not from the times.`;
      case 'otherChannels':
        return [];
    }
  });
  if (unknown.length === 0) return sentences;
  return [
    ...sentences,
    `The payment may also have used channels of ${unknown.join(' or ')} whose journals are not here.`,
  ];
}
