import { equals } from 'uint8arrays';
import { feerateOf } from '../../../machines/channel/commitments/balances.ts';
import { localCommitment, type CommitmentRequest } from '../../../machines/channel/commitments/requests.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import type { ChannelData, CommitmentSignatures } from '../../../machines/channel/data.ts';
import { onEachOpening } from '../../../machines/channel/dual-funding/funding-views.ts';
import { attemptWithTxid, isDualFundingPending } from '../../../machines/channel/splice/attempts.ts';
import { onEachFunding } from '../../../machines/channel/splice/funding-views.ts';
import { buildCommitment, type BuiltCommitment } from '../../../machines/commitment/commitment-transaction.ts';
import type { Side } from '../../../machines/htlc/htlc-states.ts';
import type { Txid } from '../../../protocols/units.ts';
import type { Message } from '../../../protocols/wire/messages.ts';
import type { ChannelReplay, ReplayStep } from '../../lightning/channels/replay.ts';
import { AuditError } from './errors.ts';

/**
 * Describes a commitment in a journal: the amounts that it pays, and the signatures of the side that does not own it.
 * They have been checked.
 */
export interface Committed {
  readonly owner: Side;
  readonly sequence: number;
  readonly request: CommitmentRequest;
  readonly built: BuiltCommitment;
  readonly signature: Uint8Array;
  readonly htlcSignatures: readonly Uint8Array[];
}

/**
 * Returns the commitments that an entry made, on each funding: ours that the peer signed, and the peer's that we signed.
 * A commitment that was only signed again does not count, unless its feerate changed.
 */
export function committedIn(step: ReplayStep, replay: ChannelReplay): Committed[] {
  return [...localIn(step, replay), ...remoteIn(step, replay)];
}

function localIn({ entry, before }: ReplayStep, replay: ChannelReplay): Committed[] {
  const { data, htlcs } = replay;
  // A channel that has taken up an unlocked splice is ending. If it goes back, it only has its old signatures again.
  if (data.remote === undefined || before?.unlockedSplice !== undefined) return [];
  const point = (number: number): Uint8Array => {
    const known = replay.localPoint(number);
    if (known === undefined) throw new AuditError('audit_replay', `the point of commitment ${number} is not known`);
    return known;
  };
  return (isDualFundingPending(data) ? onEachOpening(data) : onEachFunding(negotiated(data))).flatMap((channel) => {
    const { funding, localSignatures, localCommitmentNumber } = channel;
    if (funding === undefined || localSignatures === undefined) return [];
    const hadIt =
      before?.localCommitmentNumber === localCommitmentNumber &&
      fundingNamed(before, funding.txid)?.localSignatures !== undefined;
    if (hadIt) return [];
    return committed('local', entry.sequence, localCommitment(channel, htlcs, point, 'latest'), localSignatures);
  });
}

function remoteIn({ entry, before, effects, sent }: ReplayStep, { data }: ChannelReplay): Committed[] {
  const signed = sent.flatMap(signaturesIn);
  const isNew = ({ parameters }: CommitmentRequest): boolean =>
    before === undefined ||
    fundingNamed(before, parameters.fundingTxid) === undefined ||
    before.remoteCommitmentNumber !== data.remoteCommitmentNumber ||
    feerateOf(before, 'remote', 'latest') !== feerateOf(data, 'remote', 'latest');
  return effects
    .filter((effect) => effect.type === 'sendSigned')
    .flatMap(({ commitment }, place) => {
      const signatures = signed[place];
      return signatures && isNew(commitment) ? committed('remote', entry.sequence, commitment, signatures) : [];
    });
}

const fundingNamed = (data: ChannelData, txid: Txid): Pick<ChannelData, 'localSignatures'> | undefined =>
  attemptWithTxid(data, txid) ?? (data.funding !== undefined && equals(data.funding.txid, txid) ? data : undefined);

function signaturesIn(message: Message): CommitmentSignatures[] {
  if (message.type === 'commitment_signed') return [message];
  const isFirst = message.type === 'funding_created' || message.type === 'funding_signed';
  return isFirst ? [{ signature: message.signature, htlcSignatures: [] }] : [];
}

function committed(
  owner: Side,
  sequence: number,
  request: CommitmentRequest,
  { signature, htlcSignatures }: CommitmentSignatures,
): Committed {
  const { parameters, commitmentNumber, keys, spec } = request;
  return {
    owner,
    sequence,
    request,
    built: buildCommitment(parameters, commitmentNumber, keys, spec),
    signature,
    htlcSignatures,
  };
}
