import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { once } from '../../protocols/once.ts';
import { maxOf, minOf, toSatFloor, type Msat, type Sat } from '../../protocols/units.ts';
import { localCommitment } from '../channel/commitments/requests.ts';
import { negotiated, type ChannelContext } from '../channel/context.ts';
import type { ChannelData, ConfirmedCommitment } from '../channel/data.ts';
import { FORCED } from '../channel/failures.ts';
import { formatOf, formatRulesOf } from '../channel/opening/channel-type.ts';
import { hasHeldPreimage } from '../channel/resolution/deadlines.ts';
import { buildCommitment, type BuiltCommitment } from '../commitment/commitment-transaction.ts';
import { TRUC_VERSION } from '../commitment/formats.ts';
import { deriveRevocationPublicKey } from '../commitment/keys.ts';
import { anchorItem, scriptPubkeyOf, toRemoteItem } from '../commitment/scripts.ts';
import type { HtlcDetails } from '../htlc/htlc.machine.ts';
import {
  commitmentDeadline,
  fundingDeadline,
  outputDeadline,
  type ChannelHtlcs,
  type UpstreamExpiryOf,
} from './claim-deadlines.ts';
import { REPLACEABLE, type Claim, type ClaimWitness, type CommitmentBump, type Stake } from './claim.ts';
import type { OutputRow } from './output.ts';

/** Returns a claim for each `claimable` output of a closed channel. */
export function claimsOf(context: ChannelContext, upstreamExpiryOf: UpstreamExpiryOf): Claim[] {
  const { ending, outputs } = context.data;
  if (ending === undefined) return [];
  const own = once(() => ownCommitment(context));
  return outputs.flatMap((row) => {
    const claim = row.state === 'claimable' ? claimOf(context, ending, row, own) : undefined;
    return claim === undefined ? [] : [{ ...claim, deadline: outputDeadline(context, row, upstreamExpiryOf) }];
  });
}

/**
 * Describes an unconfirmed commitment, so that it can be fee-bumped through our anchor (BOLT 5, "Failing a Channel").
 * `own` is our signed commitment, and `inMempool` is the mempool transaction that spends the funding output.
 *
 * If the peer's commitment is in the mempool, we fee-bump that commitment instead of our own, for two reasons:
 * - We might never manage to replace it. Two descendant transactions are enough to pin a commitment, whatever fee we
 *   offer.
 * - We can claim the HTLCs on the peer's commitment without using wallet UTXOs.
 */
export function bumpOf(
  context: ChannelContext,
  own: Transaction,
  inMempool: Transaction | undefined,
  upstreamExpiryOf: UpstreamExpiryOf,
): CommitmentBump {
  const built = ownCommitment(context);
  const { data } = context;
  const { version, hasFeerate } = formatRulesOf(data);
  // Use the mempool transaction only if it is a commitment. Finding an anchor output is not proof enough, because a
  // cooperative close could pay to the shared anchor's script. We therefore check the transaction version too.
  const commitment = inMempool?.version === version && anchorIn(inMempool, data) !== undefined ? inMempool : own;
  const balance = balanceIn(commitment, data);
  const toLocal = built.outputs.find(({ kind }) => kind === 'to_local');
  // Consider all HTLCs, since the peer's commitment may include some that ours does not.
  const htlcs = [...context.htlcs.rows()].map(({ details }) => details).filter((htlc) => hasOutput(context, htlc));
  const deadlines = htlcs.map((htlc) => commitmentDeadline(context, htlc, upstreamExpiryOf));
  const known = deadlines.filter((deadline) => deadline !== undefined);
  // For `ownSat`, use only the HTLCs in our own commitment. If an offered HTLC is not in our commitment yet, its amount
  // is still part of `to_local`, so adding the HTLC would count that amount twice.
  const inOwn = built.htlcs.map(({ htlc }) => htlc);
  const earned = new Set(
    htlcs.flatMap(({ direction, id }, index) => (direction === 'received' && deadlines[index] !== undefined ? id : [])),
  );
  const atStake = htlcs.filter((_, index) => deadlines[index] !== undefined);
  const isOurs = commitment.getId() === own.getId();
  return {
    commitment,
    isInMempool: commitment.getId() === inMempool?.getId(),
    ownTxid: own.getId(),
    feeSat: commitment.outs.reduce((left, { value }) => left - value, data.fundingSatoshis),
    anchor: anchorIn(commitment, data),
    ...(balance && { balance }),
    ...(!hasFeerate && data.failure?.code === 'peer_error' && { isPeersTurn: true }),
    ...(!hasFeerate && data.failure?.code === FORCED && { isOwnersClose: true }),
    ownSat: sumOf(inOwn) + (toLocal?.amountSat ?? 0n),
    unearnedSat: sumOf(inOwn.filter(({ direction, id }) => direction === 'received' && !earned.has(id))),
    valueAtStakeSat: sumOf(atStake),
    largestAtStakeSat: toSatFloor(atStake.map(({ amountMsat }) => amountMsat).reduce(maxOf, 0n)),
    numHtlcTransactions: isOurs ? known.length : 0,
    deadline: known.length === 0 ? undefined : Math.min(...known),
  };
}

/**
 * Returns the deadline for the funding transaction to confirm, and the amount that we lose if the deadline is missed.
 * Returns undefined if nothing is at stake.
 */
export function fundingStake(context: ChannelHtlcs, upstreamExpiryOf: UpstreamExpiryOf): Stake | undefined {
  const htlcs = [...context.htlcs.rows()].flatMap(({ details }) => {
    const deadline = hasOutput(context, details) ? fundingDeadline(context, details, upstreamExpiryOf) : undefined;
    return deadline === undefined ? [] : { deadline, amountMsat: details.amountMsat };
  });
  if (htlcs.length === 0) return undefined;
  return { deadline: Math.min(...htlcs.map(({ deadline }) => deadline)), valueAtStakeSat: sumOf(htlcs) };
}

/**
 * Returns the total value of the HTLCs that we might have to enforce by force closing:
 * - offered HTLCs whose preimage is unknown
 * - received HTLCs that we have fulfilled
 *
 * We include the HTLCs of our own payments, and not just forwarded HTLCs. If we pay a hold invoice as one leg of a
 * swap, that payment puts funds at risk just as a forward does.
 */
export function unsecuredSat(context: ChannelHtlcs): Sat {
  const rows = [...context.htlcs.rows()].filter((row) => {
    const isFulfilled = row.removal?.kind === 'fulfilled' || hasHeldPreimage(context.data, row);
    return hasOutput(context, row.details) && isFulfilled === (row.details.direction === 'received');
  });
  return sumOf(rows.map(({ details }) => details));
}

/** Returns whether the HTLC is large enough to have an output in at least one side's commitment. */
function hasOutput({ data }: ChannelHtlcs, { amountMsat }: HtlcDetails): boolean {
  const { local, remote } = negotiated(data);
  return toSatFloor(amountMsat) >= minOf(local.dustLimitSatoshis, remote.dustLimitSatoshis);
}

/**
 * Returns a claim on our `to_remote` output in the peer's commitment, for use in a CPFP transaction. Returns undefined
 * if the output has a CSV delay, since it then cannot be spent while the commitment is unconfirmed.
 */
export function balanceIn(commitment: Transaction, data: ChannelData): Claim | undefined {
  const { outputDelay, version } = formatRulesOf(data);
  if (outputDelay !== 0 || commitment.version !== version) return undefined;
  return claimIn(commitment, toRemoteItem(formatOf(data), data.local.paymentBasepoint), { kind: 'to_remote' });
}

function anchorIn(commitment: Transaction, data: ChannelData): Claim | undefined {
  const kind = formatRulesOf(data).anchors === 'shared' ? 'shared_anchor' : 'anchor';
  return claimIn(commitment, anchorItem(formatOf(data), data.local.fundingPubkey), { kind });
}

/** Returns a claim on an output of an unconfirmed commitment, for use in a CPFP transaction. */
function claimIn(commitment: Transaction, witnessScript: Uint8Array, witness: ClaimWitness): Claim | undefined {
  const script = scriptPubkeyOf(witnessScript);
  const outputIndex = commitment.outs.findIndex((output) => equals(output.script, script));
  const output = commitment.outs[outputIndex];
  if (output === undefined) return undefined;
  return {
    outpoint: { txid: commitment.getHash(), outputIndex },
    amountSat: output.value,
    witnessScript,
    ...versionOf(commitment),
    sequence: REPLACEABLE,
    lockTime: 0,
    witness,
    pairedOutput: undefined,
    isContested: false,
    deadline: undefined,
  };
}

const versionOf = ({ version }: Transaction): Pick<Claim, 'version'> => (version === TRUC_VERSION ? { version } : {});

const sumOf = (htlcs: readonly { readonly amountMsat: Msat }[]): Sat =>
  htlcs.reduce((sum, { amountMsat }) => sum + toSatFloor(amountMsat), 0n);

type OwnCommitment = () => BuiltCommitment;

function claimOf(
  context: ChannelContext,
  ending: ConfirmedCommitment,
  row: OutputRow,
  own: OwnCommitment,
): Omit<Claim, 'deadline'> | undefined {
  const { outpoint, amountSat, witnessScript, csvDelay } = row;
  const witness = witnessFor(context, ending, row, own);
  if (outpoint === undefined || witness === undefined) return undefined;
  const isTimeout = row.kind === 'htlc' && row.htlc?.direction === 'offered';
  const signed = witness.kind === 'htlc_transaction' ? htlcTransactionOf(row, own()) : undefined;
  const paired = signed?.outs[0];
  return {
    outpoint,
    amountSat,
    witnessScript,
    ...(signed && versionOf(signed)),
    sequence: signed?.ins[0]?.sequence ?? (csvDelay > 0 ? csvDelay : REPLACEABLE),
    lockTime: isTimeout ? (row.htlc?.cltvExpiry ?? 0) : 0,
    witness,
    pairedOutput: paired && { script: paired.script, amountSat: paired.value },
    // The peer can race us for the output in two cases:
    // - We offered the HTLC. The peer can claim it with the preimage, even after the expiry.
    // - The HTLC is on the peer's revoked commitment. The peer can spend it with an HTLC transaction.
    isContested: isTimeout || row.kind === 'revoked_htlc',
  };
}

function witnessFor(
  context: ChannelContext,
  ending: ConfirmedCommitment,
  row: OutputRow,
  own: OwnCommitment,
): ClaimWitness | undefined {
  const { perCommitmentPoint, perCommitmentSecret } = ending;
  switch (row.kind) {
    case 'to_remote':
      return { kind: 'to_remote' };
    case 'to_local':
    case 'second_stage':
      return perCommitmentPoint && { kind: 'delayed', perCommitmentPoint };
    case 'htlc':
      return ending.owner === 'local' ? htlcTransactionWitness(context, ending, row, own()) : htlcWitness(ending, row);
    case 'revoked_to_local':
    case 'revoked_second_stage':
      return perCommitmentSecret && { kind: 'revoked_delayed', perCommitmentSecret };
    case 'revoked_htlc':
      return revokedHtlcWitness(context, ending);
    default:
      return undefined;
  }
}

/**
 * An HTLC of a revoked commitment is claimed with the revocation key (BOLT 5, "Revoked Transaction Close Handling").
 */
function revokedHtlcWitness({ data }: ChannelContext, ending: ConfirmedCommitment): ClaimWitness | undefined {
  const { perCommitmentPoint, perCommitmentSecret } = ending;
  if (perCommitmentPoint === undefined || perCommitmentSecret === undefined) return undefined;
  const revocationPubkey = deriveRevocationPublicKey(data.local.revocationBasepoint, perCommitmentPoint);
  return { kind: 'revoked_htlc', perCommitmentSecret, revocationPubkey };
}

/**
 * We spend an HTLC on the peer's commitment directly, without a second-stage HTLC transaction
 * (BOLT 5, "Unilateral Close Handling: Remote Commitment Transaction").
 */
function htlcWitness(
  { perCommitmentPoint }: ConfirmedCommitment,
  { htlc, paymentPreimage }: OutputRow,
): ClaimWitness | undefined {
  if (perCommitmentPoint === undefined || htlc === undefined) return undefined;
  if (htlc.direction === 'offered') return { kind: 'htlc_timeout', perCommitmentPoint };
  return paymentPreimage && { kind: 'htlc_success', perCommitmentPoint, paymentPreimage };
}

/**
 * Returns the witness data for claiming an HTLC on our own commitment. We must spend the HTLC with the second-stage
 * transaction that the peer signed (BOLT 5, "Unilateral Close Handling: Local Commitment Transaction").
 */
function htlcTransactionWitness(
  { data }: ChannelContext,
  ending: ConfirmedCommitment,
  row: OutputRow,
  built: BuiltCommitment,
): ClaimWitness | undefined {
  const index = built.htlcs.findIndex((output) => output.index === row.outpoint?.outputIndex);
  const remoteSignature = data.localSignatures?.htlcSignatures[index];
  if (remoteSignature === undefined) return undefined;
  return {
    kind: 'htlc_transaction',
    // Pass the number of the commitment that actually confirmed, so that the signer can refuse if that commitment is
    // revoked. The number in `built` would defeat this check, since `built` is always our latest commitment.
    commitmentNumber: ending.commitmentNumber,
    lowestUnrevoked: data.localCommitmentNumber,
    remoteSignature,
    paymentPreimage: row.htlc?.direction === 'received' ? row.paymentPreimage : undefined,
  };
}

const htlcTransactionOf = ({ outpoint }: OutputRow, built: BuiltCommitment): Transaction | undefined =>
  built.htlcs.find(({ index }) => index === outpoint?.outputIndex)?.transaction;

function ownCommitment({ data, htlcs, environment }: ChannelContext): BuiltCommitment {
  const own = localCommitment(negotiated(data), htlcs, environment.localPoint, 'latest');
  return buildCommitment(own.parameters, own.commitmentNumber, own.keys, own.spec);
}
