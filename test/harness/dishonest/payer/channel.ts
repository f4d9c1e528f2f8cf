import { Transaction } from 'bitcoinjs-lib';
import { scriptHashOutput, streamScript } from '../../../../machines/stream/script.ts';
import { spendableMsat, type StreamTerms, type Voucher } from '../../../../machines/stream/terms.ts';
import { VoucherHashes } from '../../../../machines/stream/voucher-hash.ts';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { keyProofHash, type StreamRequest } from '../../../../protocols/http402/stream-method.ts';
import { maxOf, minOf, toMsat, toSatCeil, toSatFloor, type Msat } from '../../../../protocols/units.ts';
import type { MeshChain } from '../../../../src/devnet/testing/simulated/chain.ts';
import type { Signing, Total } from './moves.ts';

const CAPACITY_SAT = 30_000n;
const FEE_SAT = 1_000n;
/** The payer's coins need no signature (the script is OP_2), so that it can spend them twice without a wallet. */
const COIN_SCRIPT = Uint8Array.of(0x52);
export const COIN = { script: scriptHashOutput(COIN_SCRIPT), amountSat: CAPACITY_SAT + FEE_SAT };

export interface Coin {
  readonly txid: Uint8Array;
  readonly index: number;
}

export type Way = 'http' | 'peer';

const secretOf = (name: string): Uint8Array => sha256(new TextEncoder().encode(name));

/** A stream channel whose payer signs whatever it likes, with the books of what it has signed and received. */
export class Channel {
  readonly name: string;
  readonly terms: StreamTerms;
  readonly payeeSalt: Uint8Array;
  readonly keyProof: string | undefined;
  readonly funding: Transaction;
  /** Spends the coin of the funding otherwise. */
  readonly rival: Transaction;
  /** What the paywall has served, and what the node has announced in `streampayment` events. */
  readonly receivedMsat: Record<Way, Msat> = { http: 0n, peer: 0n };
  /** The highest total that has a true signature. */
  signedMsat: Msat = 0n;
  toldMsat: Msat = 0n;
  readonly #secret: Uint8Array;

  constructor(coin: Coin, { payeeKey, payeeSalt }: StreamRequest, expiryHeight: number, provesKey: boolean) {
    this.#secret = secretOf(`payer ${coin.index}`);
    const keys = {
      expiryHeight,
      payeeKey: bytesOf(payeeKey),
      payerKey: secp256k1.publicKey(this.#secret),
      refundKey: secp256k1.publicKey(secretOf(`refund ${coin.index}`)),
    };
    this.funding = spend(coin, scriptHashOutput(streamScript(keys)));
    this.rival = spend(coin, scriptHashOutput(Uint8Array.of(0x53)));
    this.name = `${this.funding.getId()}:0`;
    this.terms = { ...keys, outpoint: { txid: this.funding.getHash(), outputIndex: 0 }, capacitySat: CAPACITY_SAT };
    this.payeeSalt = bytesOf(payeeSalt);
    this.keyProof = provesKey ? hexOf(secp256k1.sign(keyProofHash(this.name), this.#secret)) : undefined;
  }

  get owedMsat(): Msat {
    return this.receivedMsat.http + this.receivedMsat.peer;
  }

  sign({ total, signature }: Omit<Signing, 'channel'>, way: Way, priceMsat: Msat): Voucher {
    const totalMsat = this.#totalOf(total, way, priceMsat);
    const overMsat = signature === 'earlier' ? this.signedMsat : minOf(totalMsat, spendableMsat(this.terms));
    if (signature !== 'foreign') this.signedMsat = maxOf(this.signedMsat, overMsat);
    const secret = signature === 'foreign' ? secretOf('stranger') : this.#secret;
    return { totalMsat, signature: secp256k1.sign(new VoucherHashes(this.terms).of(overMsat), secret) };
  }

  /** Returns what a block before the expiry has given the payee, with the fee that it paid of that. */
  collectedMsat(chain: MeshChain): Msat {
    for (const { transaction, height } of chain.transactions) {
      const input = transaction.ins.findIndex(({ hash }) => hexOf(hash) === hexOf(this.terms.outpoint.txid));
      // SIGHASH_SINGLE: the output beside the input goes back to the payer.
      const returned = transaction.outs[input];
      if (returned !== undefined && height <= this.terms.expiryHeight) return toMsat(CAPACITY_SAT - returned.value);
    }
    return 0n;
  }

  #totalOf(total: Total, way: Way, priceMsat: Msat): Msat {
    const dueMsat = this.owedMsat + priceMsat;
    return {
      due: dueMsat,
      dueHere: this.receivedMsat[way] + priceMsat,
      roundedDown: toMsat(toSatFloor(dueMsat)),
      same: toMsat(toSatCeil(this.signedMsat)),
      told: this.toldMsat,
      zero: 0n,
      ahead: dueMsat + 5_000_000n,
      all: spendableMsat(this.terms),
      beyond: toMsat(2n * CAPACITY_SAT),
    }[total];
  }
}

function spend({ txid, index }: Coin, script: Uint8Array): Transaction {
  const transaction = new Transaction();
  transaction.version = 2;
  transaction.addInput(txid, index);
  transaction.setWitness(0, [COIN_SCRIPT]);
  transaction.addOutput(script, CAPACITY_SAT);
  return transaction;
}
