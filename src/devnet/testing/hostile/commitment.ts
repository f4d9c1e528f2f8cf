/** Holds one commitment of a channel as the victim's neighbour knows it, and says how the neighbour spends its outputs. */
import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import type { CommitmentRequest } from '../../../../machines/channel/commitments/requests.ts';
import type { CommitmentSignatures } from '../../../../machines/channel/data.ts';
import {
  buildCommitment,
  type BuiltCommitment,
  type CommitmentOutput,
  type HtlcOutput,
} from '../../../../machines/commitment/commitment-transaction.ts';
import { toLocalScript } from '../../../../machines/commitment/scripts.ts';
import { REPLACEABLE, type Claim, type ClaimWitness, type Outpoint } from '../../../../machines/onchain/claim.ts';
import type { Sat } from '../../../../protocols/units.ts';
import { signedCommitment, type ChannelKeys } from '../../../lightning/channels/channel-wire.ts';
import type { Choice } from './moves.ts';

export class Commitment {
  readonly request: CommitmentRequest;
  /** The victim's signatures, if the commitment is the neighbour's. */
  readonly #signatures: CommitmentSignatures | undefined;
  #built: BuiltCommitment | undefined;

  constructor(request: CommitmentRequest, signatures?: CommitmentSignatures) {
    this.request = request;
    this.#signatures = signatures;
  }

  get isVictims(): boolean {
    return this.#signatures === undefined;
  }

  get isZeroFee(): boolean {
    return this.request.parameters.format === 'zero_fee';
  }

  get number(): number {
    return this.request.commitmentNumber;
  }

  spends({ txid }: Outpoint): boolean {
    return equals(this.request.parameters.fundingTxid, txid);
  }

  get built(): BuiltCommitment {
    const { parameters, commitmentNumber, keys, spec } = this.request;
    return (this.#built ??= buildCommitment(parameters, commitmentNumber, keys, spec));
  }

  signed(keys: ChannelKeys): Transaction {
    if (this.#signatures === undefined) throw new Error('only the victim can complete its commitment');
    return signedCommitment(this.request, this.#signatures.signature, keys, this.request.commitmentNumber);
  }

  outpoint({ index }: Pick<CommitmentOutput, 'index'>): Outpoint {
    return { txid: this.built.txid, outputIndex: index };
  }

  /** Tells whether the victim offered the HTLC. */
  isOutgoing({ direction }: HtlcOutput['htlc']): boolean {
    return (direction === 'offered') === this.isVictims;
  }

  anchorClaim(): Claim | undefined {
    const shared = this.built.outputs.find(({ kind }) => kind === 'shared_anchor');
    if (shared !== undefined) {
      const witness = { kind: 'shared_anchor' } as const;
      const claim = claimOf(this.outpoint(shared), shared.amountSat, new Uint8Array(), REPLACEABLE, witness);
      return { ...claim, version: this.built.transaction.version };
    }
    const anchor = this.built.outputs.find(({ kind }) => kind === (this.isVictims ? 'remote_anchor' : 'local_anchor'));
    if (anchor?.witnessScript === undefined) return undefined;
    return claimOf(this.outpoint(anchor), anchor.amountSat, anchor.witnessScript, REPLACEABLE, { kind: 'anchor' });
  }

  /** Returns the claim by the preimage, or without one the claim after the expiry. */
  htlcClaim(output: HtlcOutput, paymentPreimage: Uint8Array | undefined): Claim {
    const { perCommitmentPoint, commitmentNumber } = this.request;
    const remoteSignature = this.#signatures?.htlcSignatures[this.built.htlcs.indexOf(output)];
    const direct: ClaimWitness = paymentPreimage
      ? { kind: 'htlc_success', perCommitmentPoint, paymentPreimage }
      : { kind: 'htlc_timeout', perCommitmentPoint };
    const terms = { commitmentNumber, lowestUnrevoked: commitmentNumber, paymentPreimage };
    const witness: ClaimWitness = remoteSignature ? { kind: 'htlc_transaction', remoteSignature, ...terms } : direct;
    const paired = remoteSignature && output.transaction.outs[0];
    return {
      ...claimOf(this.outpoint(output), output.amountSat, output.witnessScript, 1, witness),
      ...(paired && { version: output.transaction.version, sequence: output.transaction.ins[0]?.sequence ?? 1 }),
      lockTime: paymentPreimage ? 0 : output.htlc.cltvExpiry,
      pairedOutput: paired && { script: paired.script, amountSat: paired.value },
    };
  }

  /** Returns the owner's claim on `to_local`, or on the output of an HTLC transaction. */
  delayedClaim(outpoint: Outpoint, amountSat: Sat): Claim {
    const { keys, parameters, perCommitmentPoint } = this.request;
    const script = toLocalScript(keys, parameters.toSelfDelay);
    return claimOf(outpoint, amountSat, script, parameters.toSelfDelay, { kind: 'delayed', perCommitmentPoint });
  }
}

const claimOf = (
  outpoint: Outpoint,
  amountSat: Sat,
  witnessScript: Uint8Array,
  sequence: number,
  witness: ClaimWitness,
): Claim => ({
  outpoint,
  amountSat,
  witnessScript,
  sequence,
  witness,
  lockTime: 0,
  pairedOutput: undefined,
  isContested: false,
  deadline: undefined,
});

/** Returns one of the commitments of a neighbour, which are in their order. */
export function chosen(own: readonly Commitment[], which: Choice): Commitment {
  const best = (worth: (commitment: Commitment) => bigint): Commitment =>
    own.reduce((a, b) => (worth(b) > worth(a) ? b : a));
  if (which === 'richest') return best(({ request }) => request.spec.toLocalMsat);
  if (which === 'dearest') return best(({ built }) => built.feeSatoshis);
  const last = own.length - 1;
  const place = which === 'latest' ? last : which === 'previous' ? last - 1 : Math.floor((which * own.length) / 100);
  return own[Math.max(place, 0)] as Commitment;
}
