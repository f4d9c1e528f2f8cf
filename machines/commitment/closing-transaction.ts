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

/** The additional parameters of the legacy closing transaction, which `closing_signed` signs. */
export interface ClosingParameters extends ClosingFunds {
  readonly localIsOpener: boolean;
  /** The scripts from the two `shutdown` messages. */
  readonly localScriptpubkey: Uint8Array;
  readonly remoteScriptpubkey: Uint8Array;
  /** An output below this limit is left out. */
  readonly dustLimitSatoshis: Sat;
  /**
   * The greater of both nodes' dust limits. Either node may have signed a transaction that omits an output below this
   * limit.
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
/** Version, input count, the input without its witness, output count and locktime, in bytes. */
const BYTES_WITHOUT_OUTPUTS = 4 + 1 + 41 + 1 + 4;
/** Amount and script length of an output, in bytes. */
const OUTPUT_OVERHEAD = 8 + 1;
/**
 * Marker, flag and the funding input's witness with two signatures of 73 bytes, as counted by BOLT 3, "Appendix A:
 * Expected Weights".
 */
const WITNESS_WEIGHT = 2 + 222;

/**
 * Builds the mutual close that `closing_signed` signs (BOLT 3, "Legacy Closing Transaction"). The opener pays
 * `feeSatoshis`. Outputs below the builder's dust limit are left out, and so is the output of `omit`, since a node may
 * give up its own.
 *
 * Throws `CommitmentError`: `unbalanced_close` when the balances do not add up to the capacity,
 * `close_fee_exceeds_balance` when the opener cannot pay the fee, `close_without_outputs` when all outputs are dust.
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

/** Makes the transaction that spends the funding output to these outputs (BOLT 3, "Transaction Output Ordering"). */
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
 * Finds the closing transaction that the peer signed with `closing_signed`. The peer may have signed one with all
 * outputs, one without its own output, or one without the outputs below the greater dust limit. Throws
 * `CommitmentError` with the code `invalid_closing_signature` when the signature fits none of them: then a warning or
 * an error is due (BOLT 2, "Legacy Closing Negotiation: closing_signed"). Throws as `buildClosing` does, too.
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

/** Adds the witness, so that the closing transaction can be broadcast. The signatures are 64 bytes, compact. */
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
 * Returns the minimum fee in satoshis with which nodes relay a closing transaction that pays to these scripts: 1
 * sat/vB. Each signature has a low S, so it is one byte shorter than `closingWeight` assumes (BOLT 2, "Legacy Closing
 * Negotiation: closing_signed").
 */
export function closingRelayFee(scriptPubkeys: readonly Uint8Array[]): Sat {
  return BigInt(Math.ceil((closingWeight(scriptPubkeys) - 2) / 4));
}

/** Returns the weight of a closing transaction that pays to these scripts, with signatures of the greatest length. */
export function closingWeight(scriptPubkeys: readonly Uint8Array[]): number {
  const bytes = scriptPubkeys.reduce((sum, { length }) => sum + OUTPUT_OVERHEAD + length, BYTES_WITHOUT_OUTPUTS);
  return 4 * bytes + WITNESS_WEIGHT;
}

/** Returns the fee in satoshis of a closing transaction that pays to these scripts, rounded down. */
export function closingFee(feeratePerKw: number, scriptPubkeys: readonly Uint8Array[]): Sat {
  return feeOfWeight(feeratePerKw, closingWeight(scriptPubkeys));
}

/**
 * Returns whether a `shutdown` may name this script (BOLT 2, "Closing Initiation: shutdown"). P2WPKH and P2WSH are
 * allowed, and any later witness version once both nodes offer option_shutdown_anysegwit.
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
