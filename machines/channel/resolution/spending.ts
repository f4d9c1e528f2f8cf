import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { type Sat, type Txid } from '../../../protocols/units.ts';
import { readCommitmentNumber, type PaymentBasepoints } from '../../commitment/commitment-number.ts';
import { buildCommitment, type BuiltCommitment } from '../../commitment/commitment-transaction.ts';
import { isP2wsh } from '../../commitment/scripts.ts';
import { lookupSecret, secretIndex } from '../../commitment/secrets.ts';
import { type HtlcTable } from '../../htlc/htlc-table.ts';
import { REPLACEABLE } from '../../onchain/claim.ts';
import {
  isLostOwn,
  outputsOfCommitment,
  outputsOfLostOwn,
  outputsOfRevoked,
  outputsOfUnknown,
  unmatchedOutputs,
} from '../../onchain/commitment-outputs.ts';
import { type OutputHtlc, type OutputRow } from '../../onchain/output.ts';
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
 * The kinds of transaction that can spend the funding output (BOLT 5, "General Nomenclature"). `ahead` means that the
 * peer's commitment confirmed, but we cannot rebuild that commitment because we have lost data.
 */
export type SpendKind = 'mutual' | 'local' | 'remoteCurrent' | 'remoteNext' | 'revoked' | 'ahead' | 'unknown';

interface Spend {
  readonly kind: SpendKind;
  readonly transaction: Transaction;
  /** The commitment transaction as we rebuilt it. Set only if `kind` is `local`, `remoteCurrent` or `remoteNext`. */
  readonly built?: BuiltCommitment;
  /** Set whenever the spending transaction is a commitment. */
  readonly commitmentNumber?: number;
  readonly perCommitmentPoint?: Uint8Array;
}

/**
 * Caches the result of `kindOfSpend` for each event. Several guards classify the same event, and each classification
 * would otherwise rebuild the commitments.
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
 * Identifies the commitment that spent the funding output, and lists the outputs that we must watch. Returns undefined
 * if the spending transaction is not a commitment.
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

/** Returns the values of the outputs of a revoked commitment that match no balance, no anchor and none of these HTLCs. */
export function unmatchedSats(
  data: ChannelData,
  transaction: Transaction,
  commitmentNumber: number,
  htlcs: HtlcTable,
  pastHtlcs: readonly OutputHtlc[],
): Sat[] {
  const channel = negotiated(data);
  const secret = secretOf(channel, commitmentNumber);
  if (secret === undefined) return [];
  const outputs = outputsOfRevoked(channel, transaction, secp256k1.publicKey(secret), htlcs, pastHtlcs, 0);
  return unmatchedOutputs(transaction, outputs).map(({ amountSat }) => amountSat);
}

/** Returns the txids of the peer's unrevoked commitments, on the current funding output and on each pending splice. */
export function remoteCommitmentTxids({ data, htlcs, environment }: ChannelContext): Txid[] {
  const channels = [negotiated(data), ...splicesOf(data).map((splice) => onSplice(data, splice))];
  // Skip a funding output if the peer has not signed our commitment for that output. We cannot reliably build
  // commitments for such an output, because the channel's current balances may not be valid for it.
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
  // A validating signer may force close before it has received our latest commitment, and then uses the one before.
  if (data.signing === 'remote' && commitmentNumber < data.localCommitmentNumber) {
    const perCommitmentPoint = environment.localPoint(commitmentNumber);
    const own = outputsOfLostOwn(channel, transaction, perCommitmentPoint, htlcs, 0);
    if (own.some(({ kind }) => kind === 'to_local' || kind === 'htlc'))
      return { kind: 'local', transaction, commitmentNumber, perCommitmentPoint };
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
 * Returns both sides' unrevoked commitments with their commitment numbers. If any other commitment appears on chain,
 * either the peer has breached or we have lost data.
 */
function knownCommitments(
  channel: NegotiatedChannel,
  htlcs: ChannelContext['htlcs'],
  { localPoint }: ChannelContext['environment'],
): readonly KnownCommitment[] {
  const { localCommitmentNumber, remoteCommitmentNumber, remoteRevocations } = channel;
  // A backup restores the channel's keys but not its state, so we cannot rebuild any commitment of a restored channel.
  if (channel.localSignatures === undefined && (channel.isRecovered || !channel.localReady)) return [];
  // `localSignatures` is missing if a reorg has removed a locked splice. In that case we have no signed commitment for
  // the previous funding output, but the peer may still have a signed commitment of its own.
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
 * If we signed two versions of the peer's commitment, returns the first version. This happens when the peer rejects our
 * update_fee, and we sign the commitment again at the old feerate. The peer can broadcast either version until it
 * revokes that commitment number (BOLT 2, "Message Retransmission").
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

/**
 * Returns the peer's per-commitment secret for a revoked commitment. Every revealed secret can be derived from
 * `remoteSecrets` (BOLT 3, "Efficient Per-commitment Secret Storage").
 */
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
 * Checks whether `transaction`, which spends the funding output, could be a splice that is unknown to us because of
 * data loss. If so, returns the indexes of the outputs that could be the new funding output. Returns an empty list if
 * we recognize the transaction as a close. False positives are possible, because a mutual close with a P2WSH output may
 * look like a splice.
 */
export function outputsToFollow(data: ChannelData, transaction: Transaction): number[] {
  const { isRecovered, shortChannelId, fundingSpend, localShutdownScript } = data;
  // Do not look for a splice if we never saw the funding output confirm. The peer may have given us a funding outpoint
  // that really belongs to somebody else.
  if (!isRecovered && (shortChannelId === undefined || isMutualClose(data, transaction))) return [];
  if (fundingSpend !== undefined || readCommitmentNumber(basepointsOf(negotiated(data)), transaction) !== undefined)
    return [];
  // The transaction can be a splice only if all of its inputs signal RBF (BOLT 2, "The tx_add_input Message").
  if (transaction.ins.some(({ sequence }) => sequence > REPLACEABLE)) return [];
  return transaction.outs.flatMap(({ script }, index) =>
    isP2wsh(script) && !equals(script, localShutdownScript) ? index : [],
  );
}

/**
 * Returns whether a transaction is a mutual close. In a mutual close, each output pays to our closing script or to the
 * peer's.
 */
export function isMutualClose(
  { isRecovered, signing, localShutdownScript, remoteShutdownScript, simpleClose }: ChannelData,
  { outs }: Transaction,
): boolean {
  // A channel restored from a backup does not know the shutdown scripts, so we cannot check the outputs. We conclude by
  // elimination that the transaction is a mutual close: both sides signed it, and it is neither a commitment nor a
  // splice. A suspected splice would have arrived as a `spliceFound` event instead. The same holds for
  // a validating signer, which does not store the peer's script and signs no splice.
  if (isRecovered || signing === 'validating') return true;
  if (remoteShutdownScript === undefined) return false;
  const named = [localShutdownScript, remoteShutdownScript, ...(simpleClose?.formerScripts ?? [])];
  return outs.every(({ script }) => named.some((each) => equals(script, each)));
}
