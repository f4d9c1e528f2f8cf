import { derivePublicKey } from '../../../machines/commitment/keys.ts';
import { VoucherHashes } from '../../../machines/stream/voucher-hash.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { bytesOf, hexOf, txidOf } from '../../../protocols/hex.ts';
import { parsePurse, type PurseContent } from '../../../protocols/stream/purse.ts';
import type { Msat, Sat } from '../../../protocols/units.ts';
import { COIN_SAT, COINS_PER_NODE, Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import type { NodeApi, Output } from '../../../src/features/all/contract.ts';
import { nodeApi, type Node } from '../../../src/features/all/node.ts';
import type { StreamMargins } from '../../../src/lightning/streams/margins.ts';

export type StreamView = Output<'closestream'>;

export const CAPACITY_SAT = 50_000n;
/** On regtest a new channel must last 60 blocks, and its payee closes it 20 blocks before the expiry. */
export const BLOCKS = 70;
const PAYEE = 'https://radio.example';

/** Returns all that a node's wallet holds. */
export const walletSat = ({ node }: MeshNode): Sat => {
  const { confirmedSat, unconfirmedSat, reservedSat, immatureSat } = node.wallet.balance();
  return confirmedSat + unconfirmedSat + reservedSat + immatureSat;
};

/** Two nodes, and a program that pays the second from purses of the first. The test is the paywall. */
export class StreamPair {
  readonly mesh: Mesh;
  readonly payer: MeshNode;
  readonly payee: MeshNode;
  #salts = 0;

  private constructor(mesh: Mesh) {
    this.mesh = mesh;
    this.payer = mesh.named('payer');
    this.payee = mesh.named('payee');
  }

  static async create(seed: string, streamMargins: Partial<StreamMargins> = {}): Promise<StreamPair> {
    // A light node accepts no stream channels.
    const fullNodes = ['payee'];
    return new StreamPair(await Mesh.create({ seed, nodes: ['payer', 'payee'], fullNodes, streamMargins }));
  }

  /** Calls a method of a node's API, and lets time pass until it has answered. */
  ask<Name extends keyof NodeApi>(
    node: MeshNode,
    name: Name,
    input: Parameters<NodeApi[Name]>[0],
  ): ReturnType<NodeApi[Name]> {
    return this.mesh.outcome(this.call(node.node, name, input) as Promise<unknown>) as ReturnType<NodeApi[Name]>;
  }

  /** Calls a method of a node's API, and lets no time pass. */
  call<Name extends keyof NodeApi>(
    node: Node,
    name: Name,
    input: Parameters<NodeApi[Name]>[0],
  ): ReturnType<NodeApi[Name]> {
    return (nodeApi(node)[name] as (input: unknown) => unknown)(input) as ReturnType<NodeApi[Name]>;
  }

  /** Returns what a payer asks its node for. */
  async request(capacitySat: Sat = CAPACITY_SAT, blocks = BLOCKS) {
    const { payeePoint } = await this.ask(this.payee, 'streamterms', {});
    const salt = new Uint8Array(16).fill((this.#salts += 1));
    const payeeKey = hexOf(derivePublicKey(bytesOf(payeePoint), salt));
    return { payee: PAYEE, payeeKey, payeeSalt: hexOf(salt), blocks, capacitySat, feeratePerKw: 1_000 };
  }

  /** Has the payer's node lock coins. */
  async fund(capacitySat?: Sat, blocks?: number): Promise<PurseContent> {
    const { purse } = await this.ask(this.payer, 'fundstream', await this.request(capacitySat, blocks));
    return parsePurse(purse);
  }

  /** Opens a channel over which the payer has paid that much, and has it in a block. */
  async open(paidMsat: Msat, capacitySat?: Sat, blocks?: number): Promise<PurseContent> {
    const purse = await this.fund(capacitySat, blocks);
    await this.mesh.mine(1);
    await this.offer(purse, paidMsat);
    return purse;
  }

  /** Offers the channel to the payee. `served` is true if the paywall knows it already. */
  offer(purse: PurseContent, totalMsat: Msat, served = false): Promise<StreamView> {
    return this.ask(this.payee, 'acceptstream', { ...offerOf(purse, totalMsat), served });
  }

  /** Reports to the payee what the payer has signed. */
  async report(purse: PurseContent, totalMsat: Msat, close?: boolean): Promise<StreamView | undefined> {
    const { channel } = purse;
    const report = { channel, totalMsat, signature: signatureOf(purse, totalMsat), ...(close && { close }) };
    const { streams } = await this.ask(this.payee, 'reportstreams', { streams: [report] });
    return streams[0];
  }

  /** Returns how a node shows the channel. */
  async shown(node: MeshNode, { channel }: PurseContent): Promise<StreamView> {
    const { streams } = await this.ask(node, 'streams', { all: true });
    const found = streams.find((stream) => stream.channel === channel);
    if (found === undefined) throw new Error(`${node.name} knows no channel ${channel}`);
    return found;
  }

  /** Returns what neither wallet nor a miner has. */
  get missingSat(): Sat {
    const startSat = 2n * BigInt(COINS_PER_NODE) * COIN_SAT;
    return startSat - walletSat(this.payer) - walletSat(this.payee) - this.mesh.chain.feesSat;
  }

  /** Mines until both nodes say that the channel is over. */
  async finish(purse: PurseContent, states: readonly [payer: string, payee: string]): Promise<void> {
    for (let blocks = 0; blocks < 2 * BLOCKS; blocks++) {
      const [payer, payee] = [await this.shown(this.payer, purse), await this.shown(this.payee, purse)];
      if (payer.state === states[0] && payee.state === states[1]) return;
      await this.mesh.mine(1);
    }
    const [payer, payee] = [await this.shown(this.payer, purse), await this.shown(this.payee, purse)];
    throw new Error(`expected ${states.join(' and ')}, got ${payer.state} and ${payee.state}`);
  }
}

/** Returns what a paywall tells its node of a new channel. */
export function offerOf(purse: PurseContent, totalMsat: Msat) {
  const { channel, capacitySat, expiryHeight, refundKey, payerSecret, payeeSalt } = purse;
  return {
    channel,
    capacitySat,
    expiryHeight,
    payerKey: hexOf(secp256k1.publicKey(payerSecret)),
    refundKey: hexOf(refundKey),
    payeeSalt: hexOf(payeeSalt),
    totalMsat,
    signature: signatureOf(purse, totalMsat),
    shop: 'radio',
  };
}

export function signatureOf(purse: PurseContent, totalMsat: Msat): string {
  const [txid = '', outputIndex] = purse.channel.split(':');
  const hashes = new VoucherHashes({
    ...purse,
    outpoint: { txid: txidOf(txid), outputIndex: Number(outputIndex) },
    payerKey: secp256k1.publicKey(purse.payerSecret),
  });
  return hexOf(secp256k1.sign(hashes.of(totalMsat), purse.payerSecret));
}
