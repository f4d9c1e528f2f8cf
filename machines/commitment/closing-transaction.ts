import { opcodes, Transaction } from 'bitcoinjs-lib';
import { compare } from 'uint8arrays/compare';
import { secp256k1 } from '../../protocols/crypto/secp256k1.ts';
import { SIGHASH_ALL } from '../../protocols/crypto/witness-signature.ts';
import { toMsat, toSatFloor, type Msat, type Sat, type Txid } from '../../protocols/units.ts';
import { CommitmentError } from './errors.ts';
import { feeOfWeight } from './fees.ts';
import { fundingWitness } from './funding.ts';
import { fundingScript } from './scripts.ts';
import { transactionHash, witnessSighash } from './transaction-hash.ts';

/**
 * The funding output and final balances from which a closing transaction is built. "Local" is the node that builds the
 * transaction.
 */
export interface ClosingFunds {
  /** 32 bytes in internal order, as in `funding_created`. */
  readonly fundingTxid: Txid;
  readonly fundingOutputIndex: number;
  readonly fundingSatoshis: Sat;
  readonly localFundingPubkey: Uint8Array;
  readonly remoteFundingPubkey: Uint8Array;
  readonly localMsat: Msat;
  readonly remoteMsat: Msat;
}

/** The parameters of a legacy closing transaction, as negotiated with `closing_signed`. */
export interface ClosingParameters extends ClosingFunds {
  readonly localIsOpener: boolean;
  /** The scripts from the two `shutdown` messages. */
  readonly localScriptpubkey: Uint8Array;
  readonly remoteScriptpubkey: Uint8Array;
  /** An output below this limit is omitted from the closing transaction. */
  readonly dustLimitSatoshis: Sat;
  /**
   * The higher of the two nodes' dust limits. When we verify the peer's signature, we also accept a closing transaction
   * that omits an output below this limit.
   */
  readonly greaterDustLimitSatoshis?: Sat;
}

export interface ClosingOutput {
  readonly payee: 'local' | 'remote';
  readonly index: number;
  readonly amountSat: Sat;
  readonly scriptPubkey: Uint8Array;
}

export interface BuiltClosing {
  readonly parameters: ClosingFunds;
  readonly transaction: Transaction;
  /** 32 bytes in internal order. */
  readonly txid: Txid;
  readonly outputs: readonly ClosingOutput[];
  /** The effective fee: the agreed fee plus omitted outputs and rounded-off millisatoshis. */
  readonly feeSatoshis: Sat;
}

const SEQUENCE_FINAL = 0xffffffff;
/**
 * The size of a closing transaction in bytes, excluding outputs and witness. We add up the sizes of the version, input
 * count, input, output count and locktime.
 */
const BYTES_WITHOUT_OUTPUTS = 4 + 1 + 41 + 1 + 4;
/** The size of an output in bytes, excluding the script: 8 for the amount, and 1 for the script length. */
const OUTPUT_OVERHEAD = 8 + 1;
/**
 * The weight of the segwit marker and flag, plus the funding input's witness with two 73-byte signatures
 * (BOLT 3, "Appendix A: Expected Weights").
 */
const WITNESS_WEIGHT = 2 + 222;

/**
 * Builds the closing transaction for `closing_signed` (BOLT 3, "Legacy Closing Transaction"). The opener pays
 * `feeSatoshis`. Outputs below `parameters.dustLimitSatoshis` are left out. A node may also give up its own output
 * voluntarily, in which case `omit` names that node.
 *
 * Throws `CommitmentError` with one of these codes:
 * - `unbalanced_close`: the balances do not add up to the capacity.
 * - `close_fee_exceeds_balance`: the opener cannot pay the fee.
 * - `close_without_outputs`: all outputs are dust.
 */
export function buildClosing(parameters: ClosingParameters, feeSatoshis: Sat, omit?: 'local' | 'remote'): BuiltClosing {
  const { fundingSatoshis, localMsat, remoteMsat, localIsOpener } = parameters;
  if (localMsat + remoteMsat !== toMsat(fundingSatoshis) || localMsat < 0n || remoteMsat < 0n) {
    throw new CommitmentError(
      'unbalanced_close',
      `expected balances that add up to ${toMsat(fundingSatoshis)} msat, ` +
        `got ${localMsat} local and ${remoteMsat} remote`,
      { fundingSatoshis, localMsat, remoteMsat },
    );
  }
  const openerSatoshis = toSatFloor(localIsOpener ? localMsat : remoteMsat);
  if (feeSatoshis < 0n || feeSatoshis > openerSatoshis) {
    throw new CommitmentError(
      'close_fee_exceeds_balance',
      `expected a fee from 0 to the opener's ${openerSatoshis} sat, got ${feeSatoshis} sat`,
      { feeSatoshis, openerSatoshis },
    );
  }
  const outputs = [
    {
      payee: 'local' as const,
      amountSat: toSatFloor(localMsat) - (localIsOpener ? feeSatoshis : 0n),
      scriptPubkey: parameters.localScriptpubkey,
    },
    {
      payee: 'remote' as const,
      amountSat: toSatFloor(remoteMsat) - (localIsOpener ? 0n : feeSatoshis),
      scriptPubkey: parameters.remoteScriptpubkey,
    },
  ].filter(({ payee, amountSat }) => payee !== omit && amountSat >= parameters.dustLimitSatoshis);
  if (outputs.length === 0) {
    throw new CommitmentError('close_without_outputs', 'no output of the closing transaction reaches the dust limit', {
      dustLimitSatoshis: parameters.dustLimitSatoshis,
      omit,
    });
  }
  return assembleClosing(parameters, outputs, SEQUENCE_FINAL, 0);
}

/**
 * Builds an unsigned closing transaction with the given outputs, sorted as in BOLT 3, "Transaction Output Ordering".
 */
export function assembleClosing(
  parameters: ClosingFunds,
  unordered: readonly Omit<ClosingOutput, 'index'>[],
  sequence: number,
  locktime: number,
): BuiltClosing {
  const outputs = unordered.toSorted(compareOutputs).map((output, index) => ({ ...output, index }));
  const transaction = new Transaction();
  transaction.version = 2;
  transaction.locktime = locktime;
  transaction.ins = [
    {
      hash: parameters.fundingTxid,
      index: parameters.fundingOutputIndex,
      script: new Uint8Array(),
      sequence,
      witness: [],
    },
  ];
  transaction.outs = outputs.map(({ scriptPubkey, amountSat }) => ({
    script: scriptPubkey,
    value: amountSat,
  }));
  return {
    parameters,
    transaction,
    txid: transactionHash(transaction),
    outputs,
    feeSatoshis: outputs.reduce((left, { amountSat }) => left - amountSat, parameters.fundingSatoshis),
  };
}

/** Returns the hash that both funding keys sign for a closing transaction. */
export function closingSighash({ parameters, transaction }: BuiltClosing): Uint8Array {
  const { localFundingPubkey, remoteFundingPubkey, fundingSatoshis } = parameters;
  const witnessScript = fundingScript(localFundingPubkey, remoteFundingPubkey);
  return witnessSighash(transaction, witnessScript, fundingSatoshis, SIGHASH_ALL);
}

/**
 * Returns the closing transaction that matches the peer's signature in `closing_signed`. We try three variants:
 * - with all outputs
 * - without the peer's output
 * - without any output below `greaterDustLimitSatoshis`
 *
 * If no variant matches, throws `CommitmentError` with the code `invalid_closing_signature`. We must then send a
 * warning or an error (BOLT 2, "Legacy Closing Negotiation: closing_signed"). Errors from `buildClosing` also
 * propagate.
 */
export function closingSignedByRemote(
  parameters: ClosingParameters,
  feeSatoshis: Sat,
  remoteSignature: Uint8Array,
): BuiltClosing {
  const isSigned = (built: BuiltClosing) =>
    secp256k1.verify(remoteSignature, closingSighash(built), parameters.remoteFundingPubkey);

  const whole = buildClosing(parameters, feeSatoshis);
  if (isSigned(whole)) return whole;
  if (whole.outputs.length === 2) {
    const withoutRemote = buildClosing(parameters, feeSatoshis, 'remote');
    if (isSigned(withoutRemote)) return withoutRemote;
    const { dustLimitSatoshis, greaterDustLimitSatoshis = dustLimitSatoshis } = parameters;
    const withoutDust = buildClosing({ ...parameters, dustLimitSatoshis: greaterDustLimitSatoshis }, feeSatoshis);
    if (withoutDust.outputs.length === 1 && isSigned(withoutDust)) return withoutDust;
  }
  throw new CommitmentError(
    'invalid_closing_signature',
    `the signature is not valid for any closing transaction with a fee of ${feeSatoshis} sat`,
    { feeSatoshis },
  );
}

/**
 * Adds the witness, so that the closing transaction can be broadcast. Both signatures must be in the 64-byte compact
 * format.
 */
export function completeClosing(
  { parameters, transaction }: BuiltClosing,
  localSignature: Uint8Array,
  remoteSignature: Uint8Array,
): Transaction {
  const complete = transaction.clone();
  complete.setWitness(
    0,
    fundingWitness(
      { fundingPubkey: parameters.localFundingPubkey, signature: localSignature },
      { fundingPubkey: parameters.remoteFundingPubkey, signature: remoteSignature },
    ),
  );
  return complete;
}

/**
 * Returns the minimum relay fee, at 1 sat/vB, of a closing transaction that pays to `scriptPubkeys`
 * (BOLT 2, "Legacy Closing Negotiation: closing_signed"). We subtract 2 from the weight because each of the two low-S
 * signatures is one byte shorter than `closingWeight` assumes.
 */
export function closingRelayFee(scriptPubkeys: readonly Uint8Array[]): Sat {
  return BigInt(Math.ceil((closingWeight(scriptPubkeys) - 2) / 4));
}

/** Returns the weight of a closing transaction that pays to `scriptPubkeys`, assuming maximum-length signatures. */
export function closingWeight(scriptPubkeys: readonly Uint8Array[]): number {
  const bytes = scriptPubkeys.reduce((sum, { length }) => sum + OUTPUT_OVERHEAD + length, BYTES_WITHOUT_OUTPUTS);
  return 4 * bytes + WITNESS_WEIGHT;
}

/** Returns the fee in satoshis of a closing transaction that pays to these scripts, rounded down. */
export function closingFee(feeratePerKw: number, scriptPubkeys: readonly Uint8Array[]): Sat {
  return feeOfWeight(feeratePerKw, closingWeight(scriptPubkeys));
}

/**
 * Returns whether `scriptPubkey` is allowed in `shutdown` (BOLT 2, "Closing Initiation: shutdown"). P2WPKH and P2WSH
 * are always allowed. Later witness versions require `anySegwit`, which means that both nodes offer
 * option_shutdown_anysegwit.
 */
export function isValidShutdownScript(scriptPubkey: Uint8Array, options: { readonly anySegwit: boolean }): boolean {
  const [version, programLength] = scriptPubkey;
  if (version === undefined || programLength === undefined || scriptPubkey.length !== programLength + 2) return false;
  if (version === opcodes.OP_0) return programLength === 20 || programLength === 32;
  const isLaterVersion = version >= opcodes.OP_1 && version <= opcodes.OP_16;
  return options.anySegwit && isLaterVersion && programLength >= 2 && programLength <= 40;
}

function compareOutputs(a: Omit<ClosingOutput, 'index'>, b: Omit<ClosingOutput, 'index'>): number {
  if (a.amountSat !== b.amountSat) return a.amountSat < b.amountSat ? -1 : 1;
  return compare(a.scriptPubkey, b.scriptPubkey);
}
