import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import type { Txid } from '../../../protocols/units.ts';
import { readCommitmentNumber, type PaymentBasepoints } from '../../commitment/commitment-number.ts';
import { buildCommitment, type BuiltCommitment } from '../../commitment/commitment-transaction.ts';
import { isP2wsh } from '../../commitment/scripts.ts';
import { lookupSecret, secretIndex } from '../../commitment/secrets.ts';
import { REPLACEABLE } from '../../onchain/claim.ts';
import {
  isLostOwn,
  outputsOfCommitment,
  outputsOfLostOwn,
  outputsOfRevoked,
  outputsOfUnknown,
} from '../../onchain/commitment-outputs.ts';
import type { OutputRow } from '../../onchain/output.ts';
import { inputSpending } from '../../onchain/spend.ts';
import {
  localCommitment,
  previousRemoteCommitment,
  remoteCommitment,
  type CommitmentRequest,
} from '../commitments/requests.ts';
import { isAwaitingRevocation, negotiated, type ChannelContext } from '../context.ts';
import type { ChannelData, ConfirmedCommitment, NegotiatedChannel } from '../data.ts';
import type { FundingSpent } from '../events.ts';
import { onSplice, splicesOf } from '../splice/funding-views.ts';
import { foundFundingIn, readTransaction } from './found-splices.ts';

/**
 * These kinds of transactions can spend the funding output (BOLT 5, "General Nomenclature"). `ahead` is a commitment of
 * the peer that we cannot rebuild because of data loss.
 */
export type SpendKind = 'mutual' | 'local' | 'remoteCurrent' | 'remoteNext' | 'revoked' | 'ahead' | 'unknown';

interface Spend {
  readonly kind: SpendKind;
  readonly transaction: Transaction;
  /** Set only for `local`, `remoteCurrent` and `remoteNext`. */
  readonly built?: BuiltCommitment;
  /** Set for every kind of commitment. */
  readonly commitmentNumber?: number;
  readonly perCommitmentPoint?: Uint8Array;
}

/**
 * Caches the classification of a spend, since several guards ask about the same event and classifying it requires
 * building commitments.
 */
const answers = new WeakMap<FundingSpent, { readonly data: ChannelData; readonly kind: SpendKind | undefined }>();

/**
 * Classifies a spend of the funding output. Returns undefined if the transaction is invalid or does not spend that
 * output.
 */
export function kindOfSpend(context: ChannelContext, event: FundingSpent): SpendKind | undefined {
  const known = answers.get(event);
  if (known?.data === context.data) return known.kind;
  const kind = spendOf(context, event.transaction)?.kind;
  answers.set(event, { data: context.data, kind });
  return kind;
}

/**
 * Identifies a confirmed commitment, and returns it with the outputs to watch. Returns undefined for any other
 * transaction.
 */
export function confirmedCommitmentOf(
  context: ChannelContext,
  { transaction: bytes, blockHeight, pastHtlcs = [] }: FundingSpent,
): { readonly ending: ConfirmedCommitment; readonly outputs: readonly OutputRow[] } | undefined {
  const spend = spendOf(context, bytes);
  if (spend?.commitmentNumber === undefined) return undefined;
  const channel = negotiated(context.data);
  const { kind, transaction, built, commitmentNumber, perCommitmentPoint } = spend;
  const secret = kind === 'revoked' ? secretOf(channel, commitmentNumber) : undefined;
  const ending: ConfirmedCommitment = {
    txid: transaction.getHash(),
    owner: kind === 'local' ? 'local' : 'remote',
    commitmentNumber,
    perCommitmentPoint: secret === undefined ? perCommitmentPoint : secp256k1.publicKey(secret),
    perCommitmentSecret: secret,
  };
  if (built !== undefined) {
    return { ending, outputs: outputsOfCommitment(built, ending.owner, context.htlcs, blockHeight) };
  }
  if (kind === 'local' && perCommitmentPoint !== undefined) {
    return { ending, outputs: outputsOfLostOwn(channel, transaction, perCommitmentPoint, context.htlcs, blockHeight) };
  }
  const outputs =
    ending.perCommitmentPoint === undefined
      ? outputsOfUnknown(channel, transaction, context.htlcs, blockHeight)
      : outputsOfRevoked(channel, transaction, ending.perCommitmentPoint, context.htlcs, pastHtlcs, blockHeight);
  return { ending, outputs };
}

/**
 * Returns the commitment number if the transaction is a revoked commitment of the peer. The caller needs the number to
 * look up the HTLCs of that commitment.
 */
export function revokedNumberOf(data: ChannelData, transaction: Transaction): number | undefined {
  if (data.remote === undefined) return undefined;
  const number = readCommitmentNumber(basepointsOf(negotiated(data)), transaction);
  return number !== undefined && number < data.remoteRevocations ? number : undefined;
}

/** Returns the txids of the peer's unrevoked commitments, on the current funding output and on each pending splice. */
export function remoteCommitmentTxids({ data, htlcs, environment }: ChannelContext): Txid[] {
  const channels = [negotiated(data), ...splicesOf(data).map((splice) => onSplice(data, splice))];
  // Skip funding outputs without the peer's signature, since the current balances may not be valid for them.
  const signed = channels.filter(({ localSignatures }) => localSignatures !== undefined);
  const known = signed.flatMap((channel) => knownCommitments(channel, htlcs, environment));
  return known.flatMap(([kind, number, request]) => {
    if (kind === 'local') return [];
    const { parameters, keys, spec } = request();
    return [buildCommitment(parameters, number, keys, spec).txid];
  });
}

function spendOf({ data, htlcs, environment }: ChannelContext, bytes: Uint8Array): Spend | undefined {
  const transaction = spendingOf(data, bytes);
  if (transaction === undefined) return undefined;
  const channel = negotiated(data);
  const txid = transaction.getHash();
  const commitmentNumber = readCommitmentNumber(basepointsOf(channel), transaction);
  if (commitmentNumber === undefined)
    return { kind: isMutualClose(data, transaction) ? 'mutual' : 'unknown', transaction };
  for (const [kind, number, request] of knownCommitments(channel, htlcs, environment)) {
    if (number !== commitmentNumber) continue;
    const { parameters, keys, spec, perCommitmentPoint } = request();
    const built = buildCommitment(parameters, commitmentNumber, keys, spec);
    if (equals(txid, built.txid)) return { kind, transaction, built, commitmentNumber, perCommitmentPoint };
  }
  if (commitmentNumber < data.remoteRevocations) return { kind: 'revoked', transaction, commitmentNumber };
  // This may be our own commitment, if we force closed and then lost data.
  const perCommitmentPoint = environment.localPoint(commitmentNumber);
  if (isLostOwn(channel, transaction, perCommitmentPoint))
    return { kind: 'local', transaction, commitmentNumber, perCommitmentPoint };
  return { kind: 'ahead', transaction, commitmentNumber };
}

type KnownCommitment = readonly [SpendKind, number, () => CommitmentRequest];

/**
 * Returns both sides' unrevoked commitments with their numbers. Any other commitment on chain means a breach or data
 * loss.
 */
function knownCommitments(
  channel: NegotiatedChannel,
  htlcs: ChannelContext['htlcs'],
  { localPoint }: ChannelContext['environment'],
): readonly KnownCommitment[] {
  const { localCommitmentNumber, remoteCommitmentNumber, remoteRevocations } = channel;
  // A channel restored from a backup has only keys, so none of its commitments can be rebuilt.
  if (channel.localSignatures === undefined && (channel.isRecovered || !channel.localReady)) return [];
  // After a reorg has removed a locked splice, we have no signed commitment on the previous funding output. The peer
  // may still have one.
  const local: readonly KnownCommitment[] =
    channel.localSignatures === undefined
      ? []
      : [['local', localCommitmentNumber, () => localCommitment(channel, htlcs, localPoint, 'latest')]];
  const latest = (): CommitmentRequest => remoteCommitment(channel, htlcs);
  const remote: readonly KnownCommitment[] = isAwaitingRevocation(channel)
    ? [
        ['remoteCurrent', remoteRevocations, () => previousRemoteCommitment(channel, htlcs)],
        ['remoteNext', remoteCommitmentNumber, latest],
      ]
    : [['remoteCurrent', remoteCommitmentNumber, latest]];
  return [...local, ...remote, ...remote.flatMap((commitment) => asSignedFirst(channel, commitment))];
}

/**
 * Returns the first version of a commitment that we signed twice. That happens when the peer rejects our update_fee,
 * and we sign again at the old feerate. The peer can broadcast either version until it revokes that commitment number
 * (BOLT 2, "Message Retransmission").
 */
function asSignedFirst(
  { replacedCommitments = [] }: ChannelData,
  [kind, number, request]: KnownCommitment,
): readonly KnownCommitment[] {
  return replacedCommitments.flatMap(({ commitmentNumber, feeratePerKw }): readonly KnownCommitment[] => {
    if (commitmentNumber !== number) return [];
    const first = (): CommitmentRequest => {
      const signed = request();
      return { ...signed, spec: { ...signed.spec, feeratePerKw } };
    };
    return [[kind, number, first]];
  });
}

/** The store can derive every secret that the peer revealed (BOLT 3, "Efficient Per-commitment Secret Storage"). */
const secretOf = ({ remoteSecrets }: NegotiatedChannel, commitmentNumber: number): Uint8Array | undefined =>
  lookupSecret(remoteSecrets, secretIndex(commitmentNumber));

export function basepointsOf({ isOpener, local, remote }: NegotiatedChannel): PaymentBasepoints {
  return {
    openerPaymentBasepoint: (isOpener ? local : remote).paymentBasepoint,
    accepterPaymentBasepoint: (isOpener ? remote : local).paymentBasepoint,
  };
}

/** Returns the transaction if it spends the channel's funding output. */
function spendingOf(data: ChannelData, bytes: Uint8Array): Transaction | undefined {
  const transaction = readTransaction(bytes);
  if (transaction === undefined) return undefined;
  const spends = inputSpending({ outpoint: data.funding }, transaction) !== undefined;
  return spends || foundFundingIn(data, transaction) !== undefined ? transaction : undefined;
}

/**
 * Returns the candidates for the new funding output, if this spend could be an unknown splice. Returns none if the
 * transaction is recognized as a close. A mutual close that pays to P2WSH may look like a splice.
 */
export function outputsToFollow(data: ChannelData, transaction: Transaction): number[] {
  const { isRecovered, shortChannelId, fundingSpend, localShutdownScript } = data;
  // If we never saw the funding output confirm, the outpoint that the peer sent could belong to anybody.
  if (!isRecovered && (shortChannelId === undefined || isMutualClose(data, transaction))) return [];
  if (fundingSpend !== undefined || readCommitmentNumber(basepointsOf(negotiated(data)), transaction) !== undefined)
    return [];
  // All inputs of a splice signal RBF (BOLT 2, "The tx_add_input Message").
  if (transaction.ins.some(({ sequence }) => sequence > REPLACEABLE)) return [];
  return transaction.outs.flatMap(({ script }, index) =>
    isP2wsh(script) && !equals(script, localShutdownScript) ? index : [],
  );
}

/** Returns whether a transaction is a mutual close. It pays only to scripts that the two sides have named. */
export function isMutualClose(
  { isRecovered, localShutdownScript, remoteShutdownScript, simpleClose }: ChannelData,
  { outs }: Transaction,
): boolean {
  // A restored channel does not know the shutdown scripts. But both sides signed this transaction and it is not a
  // commitment, so it must be the mutual close. Possible splices do not get here, since they arrive as `spliceFound`.
  if (isRecovered) return true;
  if (remoteShutdownScript === undefined) return false;
  const named = [localShutdownScript, remoteShutdownScript, ...(simpleClose?.formerScripts ?? [])];
  return outs.every(({ script }) => named.some((each) => equals(script, each)));
}
