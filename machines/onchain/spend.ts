import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { sha256 } from '../../protocols/crypto/hash.ts';
import type { Side } from '../htlc/htlc-states.ts';
import { isSharedAnchor, type OutputRow } from './output.ts';

type Witness = readonly Uint8Array[];

/**
 * Returns which side spent a watched output. The witness shows which script path was used, and each path is available
 * to only one side (BOLT 3, "Commitment Transaction Outputs"). `owner` is the side whose commitment confirmed.
 */
export function spenderOf(row: OutputRow, owner: Side, witness: Witness): 'us' | 'peer' {
  const { kind, htlc } = row;
  switch (kind) {
    case 'to_remote':
      return 'us';
    case 'to_local':
    case 'second_stage':
      return usesRevocationKey(witness) ? 'peer' : 'us';
    case 'revoked_to_local':
    case 'revoked_second_stage':
      return usesRevocationKey(witness) ? 'us' : 'peer';
    case 'anchor':
      // A spend of the shared anchor has no signature to identify the spender, so we attribute it to the peer here.
      // Only the wallet can tell whether the spend was our own CPFP transaction (see `withOwnCpfp`).
      return isSharedAnchor(row) || isEmpty(witness[0]) ? 'peer' : 'us';
    case 'revoked_htlc':
      // Our penalty spend has the witness `<sig> <revocation pubkey>`. No other spending path takes a public key.
      return witness.length === 3 && witness[1]?.length === 33 ? 'us' : 'peer';
    case 'htlc': {
      // A witness of five items has both sides' signatures, so the spend is an HTLC transaction. Only the commitment's
      // owner can use HTLC transactions.
      const byOwner = witness.length === 5;
      return byOwner === (owner === 'local') ? 'us' : 'peer';
    }
    case 'no_output':
      throw new RangeError(`HTLC ${htlc?.id} has no output to be spent`);
  }
}

/**
 * Returns whether a `to_local` script was spent with the revocation key. The witness is `<sig> 1` for a revocation
 * spend, and `<sig> <>` for a normal spend after the delay.
 */
export const usesRevocationKey = (witness: Witness): boolean => !isFalse(witness[1]);

/** Returns the preimage of the HTLC, if the witness shows it. */
export function preimageIn({ htlc }: OutputRow, witness: Witness): Uint8Array | undefined {
  if (htlc === undefined) return undefined;
  return witness.find((item) => item.length === 32 && equals(sha256(item), htlc.paymentHash));
}

/** Returns whether the output is an offered HTLC without a confirmed spend. */
export const isOpenOffer = ({ kind, state, htlc }: OutputRow): boolean =>
  kind === 'htlc' && htlc?.direction === 'offered' && (state === 'waiting' || state === 'claimable');

/** Returns the index of the input that spends the output, or undefined. */
export function inputSpending({ outpoint }: Pick<OutputRow, 'outpoint'>, { ins }: Transaction): number | undefined {
  if (outpoint === undefined) return undefined;
  const at = ins.findIndex(({ hash, index }) => index === outpoint.outputIndex && equals(hash, outpoint.txid));
  return at === -1 ? undefined : at;
}

const isEmpty = (item: Uint8Array | undefined): boolean => item === undefined || item.length === 0;

/**
 * Returns whether OP_IF treats a witness item as false. We follow the consensus rules, under which any encoding of zero
 * is false, including negative zero. Relay policy is stricter, and requires false to be an empty item.
 */
const isFalse = (item: Uint8Array | undefined): boolean =>
  item === undefined || item.every((byte, at) => byte === 0 || (byte === 0x80 && at === item.length - 1));
