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
} from '../../onchain/ending-outputs.ts';
import type { OutputRow } from '../../onchain/output.ts';
import { inputSpending } from '../../onchain/spend.ts';
import {
  localCommitment,
  previousRemoteCommitment,
  remoteCommitment,
  type CommitmentRequest,
} from '../commitments/requests.ts';
import { isAwaitingRevocation, negotiated, type ChannelContext } from '../context.ts';
import type { ChannelData, EndingCommitment, NegotiatedChannel } from '../data.ts';
import type { FundingSpent } from '../events.ts';
import { onSplice, splicesOf } from '../splice/fundings.ts';
import { foundFundingIn, readTransaction } from './found-splices.ts';

/**
 * These kinds of transactions can spend the funding output (BOLT 5, "General Nomenclature"). `ahead` is a commitment of
 * the peer that this node cannot rebuild, since it lost state.
 */
export type SpendKind = 'mutual' | 'local' | 'remoteCurrent' | 'remoteNext' | 'revoked' | 'ahead' | 'unknown';

interface Spend {
  readonly kind: SpendKind;
  readonly transaction: Transaction;
  /** Only `local`, `remoteCurrent` and `remoteNext` have this. */
  readonly built?: BuiltCommitment;
  /** All commitments have this. */
  readonly commitmentNumber?: number;
  readonly perCommitmentPoint?: Uint8Array;
}

/**
 * The chart's guards ask one after the other about the same event, and each answer needs commitments to be built. So
 * the answer is kept.
 */
const answers = new WeakMap<FundingSpent, { readonly data: ChannelData; readonly kind: SpendKind | undefined }>();

/** Returns undefined if the bytes are no transaction, or one that does not spend the funding output. */
export function kindOfSpend(context: ChannelContext, event: FundingSpent): SpendKind | undefined {
  const known = answers.get(event);
  if (known?.data === context.data) return known.kind;
  const kind = spendOf(context, event.transaction)?.kind;
  answers.set(event, { data: context.data, kind });
  return kind;
}

/**
 * Returns the commitment that a block holds, with the outputs to watch. Returns undefined for any other transaction.
 */
export function endingOf(
  context: ChannelContext,
  { transaction: bytes, blockHeight, pastHtlcs = [] }: FundingSpent,
): { readonly ending: EndingCommitment; readonly outputs: readonly OutputRow[] } | undefined {
  const spend = spendOf(context, bytes);
  if (spend?.commitmentNumber === undefined) return undefined;
  const channel = negotiated(context.data);
  const { kind, transaction, built, commitmentNumber, perCommitmentPoint } = spend;
  const secret = kind === 'revoked' ? secretOf(channel, commitmentNumber) : undefined;
  const ending: EndingCommitment = {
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
 * Returns the number of a commitment that the peer has revoked, or undefined for another transaction. Its past HTLCs
 * must be looked up.
 */
export function revokedNumberOf(data: ChannelData, transaction: Transaction): number | undefined {
  if (data.remote === undefined) return undefined;
  const number = readCommitmentNumber(basepointsOf(negotiated(data)), transaction);
  return number !== undefined && number < data.remoteRevocations ? number : undefined;
}

/** Returns the txids of the commitments that the peer may broadcast without cheating, on any funding. */
export function remoteCommitmentTxids({ data, htlcs, environment }: ChannelContext): Txid[] {
  const channels = [negotiated(data), ...splicesOf(data).map((splice) => onSplice(data, splice))];
  // The present balances need not fit a funding on which the peer has not signed them.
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
  // This node may have closed the channel itself, and lost that state afterwards.
  const perCommitmentPoint = environment.localPoint(commitmentNumber);
  if (isLostOwn(channel, transaction, perCommitmentPoint))
    return { kind: 'local', transaction, commitmentNumber, perCommitmentPoint };
  return { kind: 'ahead', transaction, commitmentNumber };
}

type KnownCommitment = readonly [SpendKind, number, () => CommitmentRequest];

/** Returns the commitments that may be on chain although nobody cheated or lost state, with their numbers. */
function knownCommitments(
  channel: NegotiatedChannel,
  htlcs: ChannelContext['htlcs'],
  { localPoint }: ChannelContext['environment'],
): readonly KnownCommitment[] {
  const { localCommitmentNumber, remoteCommitmentNumber, remoteRevocations } = channel;
  // A channel that was rebuilt from a backup has only its keys.
  if (channel.localSignatures === undefined && (channel.isRecovered || !channel.localReady)) return [];
  // After a reorg has removed a locked splice, only the peer may still have a commitment on the former funding.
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
 * Returns the first version of a commitment that we signed twice. The peer refused its update_fee, and we sent it again
 * with the old feerate. It may broadcast either version until it revokes them (BOLT 2, "Message Retransmission").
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
 * Returns the outputs that may be the new funding, if this spend of the funding is a splice that the node does not know.
 * Returns none for a transaction that ends the channel. A mutual close that pays to P2WSH may look like a splice.
 */
export function outputsToFollow(data: ChannelData, transaction: Transaction): number[] {
  const { isRecovered, shortChannelId, fundingSpend, localShutdownScript } = data;
  // A peer may have named anybody's output as a funding that no block has shown.
  if (!isRecovered && (shortChannelId === undefined || isMutualClose(data, transaction))) return [];
  if (fundingSpend !== undefined || readCommitmentNumber(basepointsOf(negotiated(data)), transaction) !== undefined)
    return [];
  // The inputs of a splice signal that it can be replaced (BOLT 2, "The tx_add_input Message").
  if (transaction.ins.some(({ sequence }) => sequence > REPLACEABLE)) return [];
  return transaction.outs.flatMap(({ script }, index) =>
    isP2wsh(script) && !equals(script, localShutdownScript) ? index : [],
  );
}

/** Tells whether a transaction is a mutual close. It pays only to scripts that the two sides have named. */
export function isMutualClose(
  { isRecovered, localShutdownScript, remoteShutdownScript, simpleClose }: ChannelData,
  { outs }: Transaction,
): boolean {
  // The agreed scripts are lost with the channel's state. But both sides signed this transaction, and it is no
  // commitment, so it is the mutual close. What may be a splice comes as `spliceFound` instead.
  if (isRecovered) return true;
  if (remoteShutdownScript === undefined) return false;
  const named = [localShutdownScript, remoteShutdownScript, ...(simpleClose?.formerScripts ?? [])];
  return outs.every(({ script }) => named.some((each) => equals(script, each)));
}
