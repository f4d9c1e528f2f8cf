import { Transaction } from 'bitcoinjs-lib';
import { compare } from 'uint8arrays/compare';
import { minOf, toMsat, toSatFloor, type Sat, type Txid } from '../../protocols/units.ts';
import { obscureCommitmentNumber, type PaymentBasepoints } from './commitment-number.ts';
import { CommitmentError } from './errors.ts';
import { ANCHOR_SAT, htlcTransactionFee, MAX_SHARED_ANCHOR_SAT, openerCost, trimThreshold } from './fees.ts';
import { FORMATS } from './formats.ts';
import type { CommitmentKeys } from './keys.ts';
import {
  anchorScript,
  fundingScript,
  htlcScripts,
  p2wpkh,
  p2wsh,
  SHARED_ANCHOR_SCRIPT,
  toLocalScript,
  toRemoteAnchorsScript,
} from './scripts.ts';
import type { CommitmentFormat, CommitmentHtlc, CommitmentSpec } from './spec.ts';
import { transactionHash } from './transaction-hash.ts';

/**
 * The parameters shared by all of one side's commitment transactions in a channel. "Local" means the commitment's
 * owner, the node that can broadcast it. "Remote" means the other node. So when we build the peer's commitment, "local"
 * is the peer.
 */
export interface CommitmentParameters extends PaymentBasepoints {
  readonly format: CommitmentFormat;
  /** 32 bytes in internal order, as in `funding_created`. */
  readonly fundingTxid: Txid;
  readonly fundingOutputIndex: number;
  readonly fundingSatoshis: Sat;
  readonly localFundingPubkey: Uint8Array;
  readonly remoteFundingPubkey: Uint8Array;
  /** Whether the owner of the commitment opened the channel, and so pays the fee and the anchors. */
  readonly localIsOpener: boolean;
  /** The dust limit of the commitment's owner. */
  readonly dustLimitSatoshis: Sat;
  /**
   * How many blocks the commitment's owner must wait before spending its own funds. The other node chose this delay.
   */
  readonly toSelfDelay: number;
}

interface Output {
  readonly index: number;
  readonly amountSat: Sat;
  readonly scriptPubkey: Uint8Array;
}

/**
 * A commitment output other than an HTLC: either a balance or an anchor. `witnessScript` is undefined for the shared
 * anchor, and for a P2WPKH `to_remote`.
 */
export interface BalanceOutput extends Output {
  readonly kind: 'to_local' | 'to_remote' | 'local_anchor' | 'remote_anchor' | 'shared_anchor';
  readonly witnessScript: Uint8Array | undefined;
}

/**
 * An HTLC output, together with its unsigned second-stage transaction. That transaction is HTLC-timeout for an offered
 * HTLC, and HTLC-success for a received HTLC.
 */
export interface HtlcOutput extends Output {
  readonly kind: 'htlc';
  readonly witnessScript: Uint8Array;
  readonly htlc: CommitmentHtlc;
  readonly transaction: Transaction;
}

export type CommitmentOutput = BalanceOutput | HtlcOutput;

/**
 * An unsigned commitment transaction. Includes all data needed to sign the transaction, verify signatures, add the
 * witness and spend the outputs.
 */
export interface BuiltCommitment {
  readonly parameters: CommitmentParameters;
  readonly keys: CommitmentKeys;
  readonly commitmentNumber: number;
  readonly transaction: Transaction;
  /** 32 bytes in internal order. */
  readonly txid: Txid;
  /** All outputs, in the order in which they appear in the transaction. */
  readonly outputs: readonly CommitmentOutput[];
  /** The HTLC outputs, sorted by output index. The `htlc_signature`s in `commitment_signed` use the same order. */
  readonly htlcs: readonly HtlcOutput[];
  /** These HTLCs are too small to have an output. */
  readonly trimmedHtlcs: readonly CommitmentHtlc[];
  /**
   * The effective fee: the funding amount minus all outputs. It includes trimmed HTLCs and rounded-off millisatoshis.
   */
  readonly feeSatoshis: Sat;
}

type UnplacedOutput = Omit<BalanceOutput, 'index'> | Omit<HtlcOutput, 'index' | 'transaction'>;

const EMPTY = new Uint8Array();

/**
 * Builds one side's commitment transaction (BOLT 3, "Commitment Transaction Construction"). The first commitment has
 * `commitmentNumber` 0.
 *
 * If the opener cannot pay the full fee, the opener's entire balance goes to the fee. This function does not check that
 * the opener can pay the fee and still meet its channel reserve. The channel's state machine enforces that BOLT 2
 * requirement.
 *
 * Throws `CommitmentError` with one of these codes:
 * - `unbalanced_commitment`: a balance is negative, or the balances and HTLCs do not add up to the capacity.
 * - `outputs_exceed_funding`: the opener cannot even pay for the anchors.
 * - `invalid_commitment_number`: `commitmentNumber` is out of range.
 */
export function buildCommitment(
  parameters: CommitmentParameters,
  commitmentNumber: number,
  keys: CommitmentKeys,
  spec: CommitmentSpec,
): BuiltCommitment {
  expectBalanced(parameters, spec);
  const { format, dustLimitSatoshis } = parameters;
  const { untrimmed, trimmed } = trim(parameters, spec);
  const toLocalWitnessScript = toLocalScript(keys, parameters.toSelfDelay);
  const toLocalScriptPubkey = p2wsh(toLocalWitnessScript);

  const unplaced: UnplacedOutput[] = htlcOutputs(format, keys, untrimmed);
  const { toLocalSat, toRemoteSat } = balancesAfterCost(parameters, spec, untrimmed.length);
  const hasToLocal = toLocalSat >= dustLimitSatoshis;
  const hasToRemote = toRemoteSat >= dustLimitSatoshis;
  if (hasToLocal) {
    unplaced.push({
      kind: 'to_local',
      amountSat: toLocalSat,
      scriptPubkey: toLocalScriptPubkey,
      witnessScript: toLocalWitnessScript,
    });
  }
  if (hasToRemote) unplaced.push(toRemoteOutput(format, keys, toRemoteSat));
  const { anchors, version } = FORMATS[format];
  if (anchors === 'shared') unplaced.push(sharedAnchor(feeOf(parameters, unplaced)));
  if (anchors === 'each') {
    // A side gets an anchor only if it has something at stake: its own balance output, or any untrimmed HTLC.
    if (hasToLocal || untrimmed.length > 0) unplaced.push(anchor('local_anchor', parameters.localFundingPubkey));
    if (hasToRemote || untrimmed.length > 0) unplaced.push(anchor('remote_anchor', parameters.remoteFundingPubkey));
  }
  unplaced.sort(compareOutputs);

  const { locktime, sequence } = obscureCommitmentNumber(parameters, commitmentNumber);
  const transaction = new Transaction();
  transaction.version = version;
  transaction.locktime = locktime;
  transaction.ins = [
    { hash: parameters.fundingTxid, index: parameters.fundingOutputIndex, script: EMPTY, sequence, witness: [] },
  ];
  transaction.outs = unplaced.map(({ scriptPubkey, amountSat }) => ({
    script: scriptPubkey,
    value: amountSat,
  }));
  const txid = transactionHash(transaction);

  const outputs = unplaced.map((output, index): CommitmentOutput => {
    if (output.kind !== 'htlc') return { index, ...output };
    const outpoint = { txid, index };
    return { index, transaction: htlcTransaction(format, spec, output, outpoint, toLocalScriptPubkey), ...output };
  });
  return {
    parameters,
    keys,
    commitmentNumber,
    transaction,
    txid,
    outputs,
    htlcs: outputs.filter((output) => output.kind === 'htlc'),
    trimmedHtlcs: trimmed,
    feeSatoshis: feeOf(parameters, outputs),
  };
}

/**
 * Returns the anchor output that the commitment's owner can spend for a CPFP fee bump. Returns undefined if the
 * commitment has neither `to_local` nor an HTLC output.
 */
export function ownersAnchor({ outputs }: BuiltCommitment): CommitmentOutput | undefined {
  if (!outputs.some(({ kind }) => kind === 'to_local' || kind === 'htlc')) return undefined;
  return outputs.find(({ kind }) => kind === 'local_anchor' || kind === 'shared_anchor');
}

/** Returns the witness script of the funding output that the commitment spends. */
export function commitmentFundingScript({ localFundingPubkey, remoteFundingPubkey }: CommitmentParameters): Uint8Array {
  return fundingScript(localFundingPubkey, remoteFundingPubkey);
}

function expectBalanced({ fundingSatoshis }: CommitmentParameters, spec: CommitmentSpec): void {
  const inHtlcs = spec.htlcs.reduce((sum, { amountMsat }) => sum + amountMsat, 0n);
  const total = spec.toLocalMsat + spec.toRemoteMsat + inHtlcs;
  const negative = spec.toLocalMsat < 0n || spec.toRemoteMsat < 0n || spec.htlcs.some((htlc) => htlc.amountMsat < 0n);
  if (total === toMsat(fundingSatoshis) && !negative) return;
  throw new CommitmentError(
    'unbalanced_commitment',
    `expected balances and HTLCs of 0 or more that add up to ${toMsat(fundingSatoshis)} msat, ` +
      `got ${spec.toLocalMsat} to local, ${spec.toRemoteMsat} to remote and ${inHtlcs} in HTLCs`,
    { fundingSatoshis, toLocalMsat: spec.toLocalMsat, toRemoteMsat: spec.toRemoteMsat, htlcsMsat: inHtlcs },
  );
}

function trim({ format, dustLimitSatoshis }: CommitmentParameters, { feeratePerKw, htlcs }: CommitmentSpec) {
  const threshold = {
    offered: toMsat(trimThreshold(format, feeratePerKw, dustLimitSatoshis, 'offered')),
    received: toMsat(trimThreshold(format, feeratePerKw, dustLimitSatoshis, 'received')),
  };
  const untrimmed: CommitmentHtlc[] = [];
  const trimmed: CommitmentHtlc[] = [];
  for (const htlc of htlcs) (htlc.amountMsat < threshold[htlc.direction] ? trimmed : untrimmed).push(htlc);
  return { untrimmed, trimmed };
}

function htlcOutputs(format: CommitmentFormat, keys: CommitmentKeys, untrimmed: readonly CommitmentHtlc[]) {
  if (untrimmed.length === 0) return [];
  const scriptOf = htlcScripts(format, keys);
  return untrimmed.map((htlc) => {
    const witnessScript = scriptOf(htlc);
    const amountSat = toSatFloor(htlc.amountMsat);
    return { kind: 'htlc' as const, amountSat, scriptPubkey: p2wsh(witnessScript), witnessScript, htlc };
  });
}

/**
 * Returns both balances after the opener has paid for the fee and anchors. The opener's balance may come out negative.
 * In that case the opener gets no output, and the commitment pays less than the full fee.
 */
function balancesAfterCost(parameters: CommitmentParameters, spec: CommitmentSpec, untrimmedHtlcs: number) {
  const cost = openerCost(parameters.format, spec.feeratePerKw, untrimmedHtlcs);
  return {
    toLocalSat: toSatFloor(spec.toLocalMsat) - (parameters.localIsOpener ? cost : 0n),
    toRemoteSat: toSatFloor(spec.toRemoteMsat) - (parameters.localIsOpener ? 0n : cost),
  };
}

function toRemoteOutput(format: CommitmentFormat, { remotePubkey }: CommitmentKeys, amountSat: Sat) {
  if (FORMATS[format].outputDelay === 0) {
    return { kind: 'to_remote', amountSat, scriptPubkey: p2wpkh(remotePubkey), witnessScript: undefined } as const;
  }
  const { scriptPubkey, witnessScript } = toRemoteScripts(remotePubkey);
  return { kind: 'to_remote', amountSat, scriptPubkey, witnessScript } as const;
}

function anchor(kind: 'local_anchor' | 'remote_anchor', fundingPubkey: Uint8Array) {
  const { scriptPubkey, witnessScript } = anchorScripts(fundingPubkey);
  return { kind, amountSat: ANCHOR_SAT, scriptPubkey, witnessScript };
}

function sharedAnchor(leftSat: Sat) {
  const amountSat = minOf(leftSat, MAX_SHARED_ANCHOR_SAT);
  return { kind: 'shared_anchor', amountSat, scriptPubkey: SHARED_ANCHOR_SCRIPT, witnessScript: undefined } as const;
}

type Scripts = Readonly<Record<'scriptPubkey' | 'witnessScript', Uint8Array>>;

/**
 * Wraps `scriptOf` in a cache keyed by public key. We use this wrapper for scripts that stay the same in all
 * commitments of a channel.
 */
function scriptsByKey(scriptOf: (pubkey: Uint8Array) => Uint8Array): (pubkey: Uint8Array) => Scripts {
  const known = new WeakMap<Uint8Array, Scripts>();
  return (pubkey) => {
    let scripts = known.get(pubkey);
    if (scripts !== undefined) return scripts;
    const witnessScript = scriptOf(pubkey);
    known.set(pubkey, (scripts = { scriptPubkey: p2wsh(witnessScript), witnessScript }));
    return scripts;
  };
}

const toRemoteScripts = scriptsByKey(toRemoteAnchorsScript);
const anchorScripts = scriptsByKey(anchorScript);

/**
 * Orders outputs by amount, then by script, then by HTLC expiry (BOLT 3, "Transaction Output Ordering").
 *
 * The expiry is needed because two HTLCs with different expiries can have identical outputs. Their second-stage
 * transactions still differ, so both nodes must agree on which output belongs to which HTLC. If the expiries are equal
 * too, we sort by HTLC id, although either order would produce the same transactions.
 */
function compareOutputs(a: UnplacedOutput, b: UnplacedOutput): number {
  if (a.amountSat !== b.amountSat) return a.amountSat < b.amountSat ? -1 : 1;
  const byScript = compare(a.scriptPubkey, b.scriptPubkey);
  if (byScript !== 0 || a.kind !== 'htlc' || b.kind !== 'htlc') return byScript;
  return a.htlc.cltvExpiry - b.htlc.cltvExpiry || (a.htlc.id < b.htlc.id ? -1 : 1);
}

/** Builds the transaction that spends an HTLC output (BOLT 3, "HTLC-Timeout and HTLC-Success Transactions"). */
function htlcTransaction(
  format: CommitmentFormat,
  { feeratePerKw }: CommitmentSpec,
  { htlc, amountSat }: Omit<HtlcOutput, 'index' | 'transaction'>,
  outpoint: { txid: Txid; index: number },
  scriptPubkey: Uint8Array,
): Transaction {
  const transaction = new Transaction();
  const { version, outputDelay: sequence } = FORMATS[format];
  transaction.version = version;
  transaction.locktime = htlc.direction === 'offered' ? htlc.cltvExpiry : 0;
  transaction.ins = [{ hash: outpoint.txid, index: outpoint.index, script: EMPTY, sequence, witness: [] }];
  const fee = htlcTransactionFee(format, feeratePerKw, htlc.direction);
  transaction.outs = [{ script: scriptPubkey, value: amountSat - fee }];
  return transaction;
}

function feeOf({ fundingSatoshis }: CommitmentParameters, outputs: readonly UnplacedOutput[]): Sat {
  const feeSatoshis = outputs.reduce((left, { amountSat }) => left - amountSat, fundingSatoshis);
  if (feeSatoshis >= 0n) return feeSatoshis;
  throw new CommitmentError(
    'outputs_exceed_funding',
    `the outputs exceed the funding amount of ${fundingSatoshis} sat by ${-feeSatoshis} sat: ` +
      'the opener cannot pay for the anchors',
    { fundingSatoshis, missingSatoshis: -feeSatoshis },
  );
}
