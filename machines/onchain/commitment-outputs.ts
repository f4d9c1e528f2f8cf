import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { toSatFloor, type Sat, type Txid } from '../../protocols/units.ts';
import type { NegotiatedChannel } from '../channel/data.ts';
import { formatOf } from '../channel/opening/channel-type.ts';
import type { BuiltCommitment, CommitmentOutput, HtlcOutput } from '../commitment/commitment-transaction.ts';
import { ANCHOR_SAT } from '../commitment/fees.ts';
import { FORMATS } from '../commitment/formats.ts';
import { deriveCommitmentKeys, deriveRevocationPublicKey } from '../commitment/keys.ts';
import {
  anchorItem,
  htlcRevocationClause,
  htlcScripts,
  p2wsh,
  scriptPubkeyOf,
  toLocalScript,
  toRemoteItem,
} from '../commitment/scripts.ts';
import type { CommitmentHtlc } from '../commitment/spec.ts';
import type { Side } from '../htlc/htlc-states.ts';
import type { HtlcRow, HtlcTable } from '../htlc/htlc-table.ts';
import type { HtlcDetails } from '../htlc/htlc.machine.ts';
import type { Outpoint } from './claim.ts';
import type { OutputHtlc, OutputKind, OutputRow } from './output.ts';

interface Place {
  readonly txid: Txid;
  readonly blockHeight: number;
}

/**
 * Lists the outputs to watch in an unrevoked commitment of either side (BOLT 5, "Unilateral Close Handling"): our
 * balance, our anchor and each HTLC. An HTLC without an output in the commitment is listed as a `no_output` row.
 */
export function outputsOfCommitment(
  built: BuiltCommitment,
  owner: Side,
  htlcs: HtlcTable,
  blockHeight: number,
): OutputRow[] {
  const place = { txid: built.txid, blockHeight };
  const ours = built.outputs.flatMap((output) => ownOutput(output, owner, built, htlcs, place));
  const isAbsent = ({ details: { direction, id } }: HtlcRow): boolean =>
    ours.every(({ htlc }) => htlc?.direction !== direction || htlc.id !== id);
  const trimmed = built.trimmedHtlcs.map((htlc) => seenFromUs(htlc, owner));
  return [...ours, ...withoutOutputs([...htlcs.rows()].filter(isAbsent), blockHeight, trimmed)];
}

/**
 * Creates a row for each HTLC that has no output. `trimmed` lists the HTLCs that were part of the commitment but were
 * too small for an output. The value of those trimmed HTLCs went to the miners.
 */
function withoutOutputs(
  rows: Iterable<HtlcRow>,
  blockHeight: number,
  trimmed: readonly OutputHtlc[] = [],
): OutputRow[] {
  const isTrimmed = ({ details: { direction, id } }: HtlcRow): boolean =>
    trimmed.some((htlc) => htlc.direction === direction && htlc.id === id);
  return [...rows].map((row) =>
    withoutOutput(row, blockHeight, isTrimmed(row) ? toSatFloor(row.details.amountMsat) : 0n),
  );
}

function ownOutput(
  output: CommitmentOutput,
  owner: Side,
  { parameters: { format, toSelfDelay }, keys }: BuiltCommitment,
  htlcs: HtlcTable,
  place: Place,
): OutputRow[] {
  const { outputDelay } = FORMATS[format];
  if (output.kind === 'htlc') return [htlcRow(output, owner, htlcs, outputDelay, place)];
  const kinds: Partial<Record<CommitmentOutput['kind'], readonly [OutputKind, number]>> =
    owner === 'local'
      ? { to_local: ['to_local', toSelfDelay], local_anchor: ['anchor', 0], shared_anchor: ['anchor', 0] }
      : { to_remote: ['to_remote', outputDelay], remote_anchor: ['anchor', 0], shared_anchor: ['anchor', 0] };
  const found = kinds[output.kind];
  if (found === undefined) return [];
  const [kind, csvDelay] = found;
  const item = output.witnessScript ?? (kind === 'to_remote' ? keys.remotePubkey : new Uint8Array());
  return [row(kind, output.index, output.amountSat, item, csvDelay, place)];
}

function htlcRow(
  output: Pick<HtlcOutput, 'index' | 'amountSat' | 'witnessScript' | 'htlc'>,
  owner: Side,
  htlcs: HtlcTable,
  csvDelay: number,
  place: Place,
): OutputRow {
  const htlc = seenFromUs(output.htlc, owner);
  const removal = htlcs.get(htlc.direction, htlc.id)?.removal;
  const preimage = removal?.kind === 'fulfilled' ? removal.paymentPreimage : undefined;
  return {
    ...row('htlc', output.index, output.amountSat, output.witnessScript, csvDelay, place),
    htlc,
    paymentPreimage: preimage,
  };
}

function withoutOutput({ details, removal }: HtlcRow, blockHeight: number, amountSat: Sat): OutputRow {
  return {
    kind: 'no_output',
    state: 'waiting',
    outpoint: undefined,
    amountSat,
    witnessScript: new Uint8Array(),
    csvDelay: 0,
    blockHeight,
    htlc: detailsOf(details),
    paymentPreimage: removal?.kind === 'fulfilled' ? removal.paymentPreimage : undefined,
    parent: undefined,
    spend: undefined,
  };
}

/**
 * Lists the outputs of a commitment that the peer has revoked. We can claim all of them
 * (BOLT 5, "Revoked Transaction Close Handling"). We identify the HTLC outputs by matching their scripts against
 * pending and past HTLCs.
 *
 * The list also has a `no_output` row for each pending HTLC, so that the HTLC is resolved no matter who spends the
 * commitment's outputs.
 */
export function outputsOfRevoked(
  channel: NegotiatedChannel,
  transaction: Transaction,
  perCommitmentPoint: Uint8Array,
  htlcs: HtlcTable,
  pastHtlcs: readonly OutputHtlc[],
  blockHeight: number,
): OutputRow[] {
  const candidates = [...[...htlcs.rows()].map(({ details }) => detailsOf(details)), ...pastHtlcs];
  const place = { txid: transaction.getHash(), blockHeight };
  const keys = deriveCommitmentKeys(formatOf(channel), perCommitmentPoint, channel.remote, channel.local);
  const toLocal = toLocalScript(keys, channel.local.toSelfDelay);
  const scriptOf = htlcScripts(formatOf(channel), keys);
  const htlcOutputs = candidates.map((htlc) => {
    const witnessScript = scriptOf({ ...htlc, direction: htlc.direction === 'offered' ? 'received' : 'offered' });
    return { htlc, witnessScript, script: p2wsh(witnessScript) };
  });
  const outputs = transaction.outs.flatMap(({ script, value }, index): OutputRow[] => {
    if (equals(script, p2wsh(toLocal))) return [row('revoked_to_local', index, value, toLocal, 0, place)];
    const found = htlcOutputs.find(
      (candidate) => equals(candidate.script, script) && toSatFloor(candidate.htlc.amountMsat) === value,
    );
    if (found !== undefined) {
      return [{ ...row('revoked_htlc', index, value, found.witnessScript, 0, place), htlc: found.htlc }];
    }
    return outputsToRemote(channel, script, value, index, place);
  });
  return [...outputs, ...withoutOutputs(htlcs.rows(), blockHeight)];
}

/**
 * Returns the outputs of a revoked commitment that have no row. We do not watch the peer's anchor. Any other output is
 * worth more than an anchor, since the lowest dust limit is 354 sat.
 */
export function unmatchedOutputs(
  { outs }: Transaction,
  rows: readonly OutputRow[],
): { readonly index: number; readonly amountSat: Sat; readonly script: Uint8Array }[] {
  const known = new Set(rows.flatMap(({ outpoint, parent }) => (parent ? [] : (outpoint?.outputIndex ?? []))));
  return outs.flatMap(({ value, script }, index) =>
    known.has(index) || value <= ANCHOR_SAT ? [] : { index, amountSat: value, script },
  );
}

/**
 * Returns the row for an unmatched output of a revoked commitment, once a spend has revealed its script. The row has no
 * `htlc`. Returns undefined unless the script is the output's, and the revocation key can spend it.
 */
export function revealedHtlc(
  { local }: NegotiatedChannel,
  perCommitmentPoint: Uint8Array,
  {
    outpoint,
    amountSat,
    script,
  }: { readonly outpoint: Outpoint; readonly amountSat: Sat; readonly script: Uint8Array },
  witnessScript: Uint8Array,
  blockHeight: number,
): OutputRow | undefined {
  const clause = htlcRevocationClause(deriveRevocationPublicKey(local.revocationBasepoint, perCommitmentPoint));
  if (!equals(p2wsh(witnessScript), script) || !equals(witnessScript.subarray(0, clause.length), clause))
    return undefined;
  const place = { txid: outpoint.txid, blockHeight };
  return row('revoked_htlc', outpoint.outputIndex, amountSat, Uint8Array.from(witnessScript), 0, place);
}

/**
 * Lists our outputs in the peer's commitment when data loss prevents us from rebuilding that commitment. We can
 * recognize only our anchor and our `to_remote` output, because these two use static keys
 * (BOLT 2, "Message Retransmission").
 */
export function outputsOfUnknown(
  channel: NegotiatedChannel,
  transaction: Transaction,
  htlcs: HtlcTable,
  blockHeight: number,
): OutputRow[] {
  const place = { txid: transaction.getHash(), blockHeight };
  const ours = transaction.outs.flatMap(({ script, value }, index) =>
    outputsToRemote(channel, script, value, index, place),
  );
  return [...ours, ...withoutOutputs(htlcs.rows(), blockHeight)];
}

/**
 * Lists our outputs in our own commitment, for the case where we force closed and then lost data. We can claim only
 * `to_local` and our anchor. The HTLCs are lost, since we no longer have the peer's signatures for them. If a validating signer
 * has broadcast the commitment, the signer claims the HTLCs, so we watch their outputs to learn how they are resolved.
 */
export function outputsOfLostOwn(
  channel: NegotiatedChannel,
  transaction: Transaction,
  perCommitmentPoint: Uint8Array,
  htlcs: HtlcTable,
  blockHeight: number,
): OutputRow[] {
  const place = { txid: transaction.getHash(), blockHeight };
  const { toSelfDelay } = channel.remote;
  const toLocal = ownToLocal(channel, perCommitmentPoint);
  const anchor = anchorItem(formatOf(channel), channel.local.fundingPubkey);
  const format = formatOf(channel);
  const scriptOf = htlcScripts(format, deriveCommitmentKeys(format, perCommitmentPoint, channel.local, channel.remote));
  const unmatched = new Set(htlcs.rows());
  // HTLC outputs with the same amount and script are ordered by expiry (BOLT 3, "Transaction Output Ordering").
  const candidates = (channel.signing === 'remote' ? [...unmatched] : [])
    .sort((a, b) => a.details.cltvExpiry - b.details.cltvExpiry)
    .map((htlc) => ({ htlc, witnessScript: scriptOf(htlc.details), script: p2wsh(scriptOf(htlc.details)) }));
  const ours = transaction.outs.flatMap(({ script, value }, index): OutputRow[] => {
    if (equals(script, p2wsh(toLocal))) return [row('to_local', index, value, toLocal, toSelfDelay, place)];
    if (equals(script, scriptPubkeyOf(anchor))) return [row('anchor', index, value, anchor, 0, place)];
    const found = candidates.find(
      ({ htlc, script: own }) =>
        unmatched.has(htlc) && equals(own, script) && toSatFloor(htlc.details.amountMsat) === value,
    );
    if (found === undefined) return [];
    unmatched.delete(found.htlc);
    const output = { index, amountSat: value, witnessScript: found.witnessScript, htlc: found.htlc.details };
    return [htlcRow(output, 'local', htlcs, FORMATS[format].outputDelay, place)];
  });
  return [...ours, ...withoutOutputs(unmatched, blockHeight)];
}

/**
 * Returns whether a commitment is ours, by looking for our `to_local` script among its outputs. Without a `to_local`
 * output, we cannot tell our own commitment from the peer's. In that case we return false, even if the commitment is
 * ours.
 */
export function isLostOwn(channel: NegotiatedChannel, { outs }: Transaction, perCommitmentPoint: Uint8Array): boolean {
  const toLocal = p2wsh(ownToLocal(channel, perCommitmentPoint));
  return outs.some(({ script }) => equals(script, toLocal));
}

const ownToLocal = (channel: NegotiatedChannel, perCommitmentPoint: Uint8Array): Uint8Array =>
  toLocalScript(
    deriveCommitmentKeys(formatOf(channel), perCommitmentPoint, channel.local, channel.remote),
    channel.remote.toSelfDelay,
  );

function outputsToRemote(
  channel: NegotiatedChannel,
  script: Uint8Array,
  value: Sat,
  index: number,
  place: Place,
): OutputRow[] {
  const format = formatOf(channel);
  const toRemote = toRemoteItem(format, channel.local.paymentBasepoint);
  if (equals(script, scriptPubkeyOf(toRemote)))
    return [row('to_remote', index, value, toRemote, FORMATS[format].outputDelay, place)];
  const anchor = anchorItem(format, channel.local.fundingPubkey);
  return equals(script, scriptPubkeyOf(anchor)) ? [row('anchor', index, value, anchor, 0, place)] : [];
}

/**
 * Returns the output of an HTLC transaction. The output has the same index as the HTLC input, because the peer signed
 * with SIGHASH_SINGLE (BOLT 3, "HTLC-Timeout and HTLC-Success Transactions").
 */
export function secondStage(
  parent: OutputRow,
  transaction: Transaction,
  inputIndex: number,
  witnessScript: Uint8Array,
  csvDelay: number,
  blockHeight: number,
): OutputRow | undefined {
  const output = transaction.outs[inputIndex];
  if (output === undefined || !equals(output.script, p2wsh(witnessScript))) return undefined;
  const kind = parent.kind === 'revoked_htlc' ? 'revoked_second_stage' : 'second_stage';
  const place = { txid: transaction.getHash(), blockHeight };
  return {
    ...row(kind, inputIndex, output.value, witnessScript, csvDelay, place),
    htlc: parent.htlc,
    parent: parent.outpoint,
  };
}

const detailsOf = ({ direction, id, amountMsat, paymentHash, cltvExpiry }: HtlcDetails): OutputHtlc => ({
  direction,
  id,
  amountMsat,
  paymentHash,
  cltvExpiry,
});

function seenFromUs({ id, amountMsat, paymentHash, cltvExpiry, direction }: CommitmentHtlc, owner: Side): OutputHtlc {
  const offered = (direction === 'offered') === (owner === 'local');
  return { id, amountMsat, paymentHash, cltvExpiry, direction: offered ? 'offered' : 'received' };
}

function row(
  kind: OutputKind,
  outputIndex: number,
  amountSat: Sat,
  witnessScript: Uint8Array,
  csvDelay: number,
  { txid, blockHeight }: Place,
): OutputRow {
  return {
    kind,
    state: 'waiting',
    outpoint: { txid, outputIndex },
    amountSat,
    witnessScript,
    csvDelay,
    blockHeight,
    htlc: undefined,
    paymentPreimage: undefined,
    parent: undefined,
    spend: undefined,
  };
}
