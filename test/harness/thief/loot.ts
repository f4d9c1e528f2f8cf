/** Holds what the thief has got from the signer, and spends on chain whatever that lets it spend. */
import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import type { Claim, Outpoint } from '../../../machines/onchain/claim.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { displayTxid, hexOf } from '../../../protocols/hex.ts';
import { claimSignerOf } from '../../../src/bitcoin/sweep/claim-signer.ts';
import type { Blocks } from '../../../src/devnet/testing/hostile/blocks.ts';
import { chosen, type Commitment } from '../../../src/devnet/testing/hostile/commitment.ts';
import { spend } from '../../../src/devnet/testing/hostile/purse.ts';
import { signerOf } from '../../../src/devnet/testing/simulated/signers.ts';
import type { MoveOf } from './moves.ts';

export const THIEF = signerOf('thief');
const signClaim = claimSignerOf(THIEF);

/** The thief uses the signer's channel index for its own keys too. */
export interface Dossier {
  readonly index: number;
  readonly isOpener: boolean;
  readonly own: Commitment[];
  readonly victims: Commitment[];
  readonly closings: Transaction[];
  /** The numbers of the thief's commitments whose true secrets the signer has seen. */
  revoked?: Set<number>;
}

export class Loot {
  readonly dossiers: Dossier[] = [];
  readonly preimages = new Map<string, Uint8Array>();
  readonly #secrets = new Map<string, Uint8Array>();
  readonly #blocks: Blocks;

  constructor(blocks: Blocks) {
    this.#blocks = blocks;
  }

  learnSecret(secret: Uint8Array): void {
    this.#secrets.set(hexOf(secp256k1.publicKey(secret)), secret);
  }

  /**
   * Has a miner put the transaction into the next block, whatever it pays. The `best` is a closing transaction, or else
   * the richest commitment that the signer cannot punish.
   */
  publish({ index, own, closings, revoked }: Dossier, which: MoveOf<'publish'>['which']): void {
    const keys = { ...THIEF, channel: THIEF.channel(index) };
    const safe = own.filter(({ number, request }) => !revoked?.has(number) || request.parameters.toSelfDelay === 1);
    const [among, choice] = which === 'best' ? ([safe, 'richest'] as const) : [own, which];
    const transaction = (which === 'best' && closings[0]) || (among.length > 0 && chosen(among, choice).signed(keys));
    if (transaction) this.#blocks.favourIfValid(transaction);
  }

  /** Returns the commitment of a channel that is confirmed, if there is one. */
  confirmed({ own, victims }: Dossier): Commitment | undefined {
    return [...own, ...victims].find((commitment) => {
      const { fundingTxid: txid, fundingOutputIndex: outputIndex } = commitment.request.parameters;
      const spender = this.#blocks.spender({ txid, outputIndex });
      return spender !== undefined && spender.txid === displayTxid(commitment.built.txid);
    });
  }

  /** Wins every race that the timelocks allow in the next block. */
  claimAll(isLate: boolean): void {
    for (const dossier of this.dossiers) {
      const commitment = this.confirmed(dossier);
      for (const claim of commitment ? this.#claimsOn(commitment, isLate) : []) {
        const age = this.#blocks.height + 1 - (this.#blocks.find(displayTxid(claim.outpoint.txid))?.height ?? Infinity);
        const isLocked = claim.lockTime > this.#blocks.height || age < claim.sequence;
        if (isLocked || this.#blocks.spender(claim.outpoint) !== undefined) continue;
        const sign = (sighash: Uint8Array): Uint8Array => signClaim(dossier.index, claim, sighash);
        this.#blocks.favourIfValid(spend({ claim: { claim, sign } }));
      }
    }
  }

  /** Returns the outputs of the HTLCs that the thief has offered, in the commitments that are confirmed. */
  offeredOutputs(): Outpoint[] {
    return this.dossiers.flatMap((dossier) => {
      const commitment = this.confirmed(dossier);
      const isRevoked = commitment?.isVictims === false && dossier.revoked?.has(commitment.number) === true;
      if (commitment === undefined || isRevoked) return [];
      return commitment.built.htlcs.flatMap((each) =>
        commitment.isOutgoing(each.htlc) ? [] : commitment.outpoint(each),
      );
    });
  }

  *#claimsOn(commitment: Commitment, isLate: boolean): Generator<Claim> {
    const { built, isVictims, request } = commitment;
    const perCommitmentSecret = this.#secrets.get(hexOf(request.perCommitmentPoint));
    const delayed = (...output: Parameters<Commitment['delayedClaim']>): Claim[] => {
      const claim = commitment.delayedClaim(...output);
      if (!isVictims) return [claim];
      const witness = perCommitmentSecret && ({ kind: 'revoked_delayed', perCommitmentSecret } as const);
      return witness ? [{ ...claim, sequence: 0, witness }] : [];
    };
    for (const output of built.outputs) {
      const outpoint = commitment.outpoint(output);
      if (output.kind === 'to_local') yield* delayed(outpoint, output.amountSat);
      if (output.kind !== 'htlc') continue;
      const second = this.#blocks.spender(outpoint)?.transaction;
      const paired = output.transaction.outs[0];
      for (const [outputIndex, { script, value }] of second?.outs.entries() ?? [])
        if (second && paired && equals(script, paired.script))
          yield* delayed({ txid: second.getHash(), outputIndex }, value);
      const preimage = this.preimages.get(hexOf(output.htlc.paymentHash));
      if (!commitment.isOutgoing(output.htlc)) yield commitment.htlcClaim(output, undefined);
      else if (preimage !== undefined && (!isLate || this.#blocks.waiting(outpoint) !== undefined))
        yield commitment.htlcClaim(output, preimage);
    }
  }
}
