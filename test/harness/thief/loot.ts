/** Holds what the thief has got from the signer, and spends on chain whatever that lets it spend. */
import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import type { Claim, Outpoint } from '../../../machines/onchain/claim.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { displayTxid, hexOf } from '../../../protocols/hex.ts';
import type { RequestOf } from '../../../protocols/signer/messages.ts';
import { claimSignerOf } from '../../../src/bitcoin/sweep/claim-signer.ts';
import type { Blocks } from '../../../src/devnet/testing/hostile/blocks.ts';
import { chosen, type Commitment } from '../../../src/devnet/testing/hostile/commitment.ts';
import { spend } from '../../../src/devnet/testing/hostile/purse.ts';
import { signerOf } from '../../../src/devnet/testing/simulated/signers.ts';
import { fromNewest, Memory, type Party } from './memory.ts';
import type { MoveOf } from './moves.ts';

export const THIEF = signerOf('thief');
const signClaim = claimSignerOf(THIEF);

/** Says who has the private keys for one side of a channel, and under which index. */
export interface Holder {
  readonly party: Party;
  readonly index: number;
}

export interface Dossier {
  readonly index: number;
  readonly isOpener: boolean;
  /** By default, the peer has the thief's keys of the same index. */
  readonly peer?: Holder;
  /** The signer has this channel only since it holds the peer's keys of another. */
  readonly isOtherSide?: boolean;
  readonly own: Commitment[];
  readonly victims: Commitment[];
  readonly closings: Transaction[];
  /** The numbers of the thief's commitments whose true secrets the signer has seen. */
  revoked?: Set<number>;
  /** The signer's last `commitment_signed`, as the peer has to take it. */
  lastSigned?: Omit<RequestOf<'revoke'>, 'type' | 'channelIndex'>;
}

export class Loot {
  readonly dossiers: Dossier[] = [];
  readonly preimages = new Map<string, Uint8Array>();
  readonly memory = new Memory();
  /** The txids of the wallet's transactions that the thief has asked for. */
  readonly spends = new Set<string>();
  readonly #secrets = new Map<string, Uint8Array>();
  readonly #blocks: Blocks;

  constructor(blocks: Blocks) {
    this.#blocks = blocks;
  }

  dossier(index: number): Dossier | undefined {
    return this.dossiers.findLast((each) => each.index === index);
  }

  /** Begins a dossier, unless the signer has signed in this index already. */
  begin(channel: Pick<Dossier, 'index' | 'isOpener' | 'peer' | 'isOtherSide'>): void {
    const known = this.dossier(channel.index);
    if (known === undefined) this.dossiers.push({ ...channel, own: [], victims: [], closings: [] });
    else if (known.own.length === 0) Object.assign(known, { isOtherSide: false }, channel);
  }

  /** Returns the index of the channel that a move names. */
  indexOf(back: number): number {
    const named = this.dossiers.filter(({ isOtherSide }) => !isOtherSide);
    return fromNewest(named, back)?.index ?? 0;
  }

  peerOf(index: number): Holder {
    return this.dossier(index)?.peer ?? { party: 'thief', index };
  }

  learnSecret(secret: Uint8Array): void {
    this.#secrets.set(hexOf(secp256k1.publicKey(secret)), secret);
    this.memory.note('signer', { secret });
  }

  secretOf(point: Uint8Array): Uint8Array | undefined {
    return this.#secrets.get(hexOf(point));
  }

  /**
   * Has a miner put the transaction into the next block, whatever it pays. The `best` is a closing transaction, or else
   * the richest commitment that the signer cannot punish.
   */
  publish({ index, own, closings, revoked }: Dossier, which: MoveOf<'publish'>['which']): void {
    const peer = this.peerOf(index);
    const keys = { ...THIEF, channel: THIEF.channel(peer.index) };
    const safe = own.filter(({ number, request }) => !revoked?.has(number) || request.parameters.toSelfDelay === 1);
    const [among, choice] = which === 'best' ? ([safe, 'richest'] as const) : [own, which];
    const canSign = peer.party === 'thief' && among.length > 0;
    const transaction = (which === 'best' && closings[0]) || (canSign && chosen(among, choice).signed(keys));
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
      const peer = this.peerOf(dossier.index);
      const commitment = peer.party === 'thief' && this.confirmed(dossier);
      for (const claim of commitment ? this.#claimsOn(commitment, isLate) : []) {
        const age = this.#blocks.height + 1 - (this.#blocks.find(displayTxid(claim.outpoint.txid))?.height ?? Infinity);
        const isLocked = claim.lockTime > this.#blocks.height || age < claim.sequence;
        if (isLocked || this.#blocks.spender(claim.outpoint) !== undefined) continue;
        const sign = (sighash: Uint8Array): Uint8Array => signClaim(peer.index, claim, sighash);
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
    const perCommitmentSecret = this.secretOf(request.perCommitmentPoint);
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
