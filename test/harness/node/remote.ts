import { Transaction } from 'bitcoinjs-lib';
import { fromString } from 'uint8arrays';
import { createChannel, newChannelData, type ChannelActor } from '../../../machines/channel/channel.ts';
import type { ChannelContext } from '../../../machines/channel/context.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import type { ChannelEffect } from '../../../machines/channel/effects.ts';
import type { ExternalChannelEvent } from '../../../machines/channel/events.ts';
import { fundingOutput } from '../../../machines/commitment/funding.ts';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { encodeMessage, type Message } from '../../../protocols/wire/messages.ts';
import { signerOf } from '../../../src/devnet/testing/simulated/signers.ts';
import { wireMessage } from '../../../src/lightning/channels/channel-wire.ts';
import { REGTEST_CHAIN_HASH } from '../channel/pair.ts';
import { digest, idOf, policy, type Bench } from './bench.ts';

export const preimage = (seed: number): Uint8Array => new Uint8Array(32).fill(seed);

export interface RemoteOptions {
  readonly name?: string;
  readonly channelIndex?: number;
  readonly isOpener?: boolean;
  readonly temporaryChannelId?: Uint8Array;
  readonly fundingSatoshis?: bigint;
}

export interface ProposeOptions {
  readonly pushMsat?: bigint;
  /** The funding that is named: that of `funding` unless it is a lie. */
  readonly outpoint?: { readonly txid: Uint8Array; readonly outputIndex: number };
}

/** The other end of one of the bench's channels: a machine with a real signer, moved by the test alone. */
export class Remote {
  readonly name: string;
  readonly funding: Transaction;
  outbox: Message[] = [];
  readonly #bench: Bench;
  readonly #options: RemoteOptions;
  readonly #actor: ChannelActor;
  #effects: ChannelEffect[] = [];

  constructor(bench: Bench, options: RemoteOptions = {}) {
    const { name = 'alice', channelIndex = 0, isOpener = true, fundingSatoshis = 1_000_000n } = options;
    this.#bench = bench;
    this.#options = options;
    this.name = name;
    const { node } = signerOf(name);
    const channel = signerOf(name).channel(channelIndex);
    const data = newChannelData({
      channelIndex,
      isOpener,
      openedAtHeight: 100,
      localNodeId: node.nodeId,
      remoteNodeId: fromString(bench.nodeId, 'base16'),
      chainHash: REGTEST_CHAIN_HASH,
      temporaryChannelId: options.temporaryChannelId ?? digest(`temporary ${name} ${channelIndex}`),
      fundingSatoshis,
      announce: false,
      feeratePerKw: 1_000,
      openingFeeratePerKw: 1_000,
      publicKeys: channel.publicKeys,
      shutdownScript: Uint8Array.from([0, 20, ...digest(name).subarray(0, 20)]),
      policy,
    });
    this.#actor = createChannel(data, {
      policy,
      localPoint: (number) => channel.perCommitmentPoint(number),
      emit: (effect) => void this.#effects.push(effect),
    });
    this.funding = new Transaction();
  }

  get data(): ChannelData {
    return this.#actor.getSnapshot().context.data;
  }

  get context(): ChannelContext {
    return this.#actor.getSnapshot().context;
  }

  /** The bench knows the funding, too. */
  get hasFunding(): boolean {
    return this.data.localSignatures !== undefined;
  }

  /** Gives this end an event; what it says waits in its outbox. */
  send(event: ExternalChannelEvent): void {
    this.#effects = [];
    this.#actor.send(event);
    const { node, channel, onchain } = signerOf(this.name);
    const keys = { node, onchain, channel: channel(this.#options.channelIndex ?? 0) };
    for (const effect of this.#effects) {
      const message = wireMessage(effect, this.data, keys);
      if (message !== undefined) this.outbox.push(message);
    }
  }

  /** Moves messages between both ends until they are still. What left before `from` is not looked at. */
  settle(from = this.#bench.left.length): void {
    for (let at = from; ;) {
      this.send({ type: 'turnEnded' });
      for (const message of this.outbox.splice(0)) this.#bench.receive(this.name, message);
      const news = this.#bench.left.slice(at);
      at += news.length;
      for (const each of news) {
        if (typeof each === 'string' || each.to !== idOf(this.name)) continue;
        this.send({ type: 'message', message: each.message });
      }
      if (news.length === 0 && this.outbox.length === 0) return;
    }
  }

  /** Both ends lose the link, and find each other again. */
  reconnect(): void {
    this.send({ type: 'disconnected' });
    this.outbox = [];
    this.#bench.disconnect(this.name);
    const at = this.#bench.left.length;
    this.send({ type: 'connected' });
    this.#bench.connect(this.name);
    this.settle(at);
  }

  /** Offers an HTLC whose preimage is 32 times `seed`, without a word to the bench yet. */
  offer(seed: number, amountMsat = 10_000_000n): void {
    this.send({
      type: 'addHtlc',
      reference: `htlc ${seed}`,
      amountMsat,
      paymentHash: sha256(preimage(seed)),
      cltvExpiry: 500,
      onionRoutingPacket: new Uint8Array(1366),
    });
  }

  /** Opens the channel up to funding_created, which waits in the outbox. */
  propose(options: ProposeOptions = {}): void {
    this.send({ type: 'open', pushMsat: options.pushMsat ?? 0n });
    const [open] = this.outbox.splice(0);
    for (const message of this.#bench.receive(this.name, open!)) this.send({ type: 'message', message });
    const { local, remote, fundingSatoshis } = this.data;
    if (remote === undefined) throw new Error('the bench did not accept');
    this.funding.version = 2;
    this.funding.addInput(digest(`coin ${this.name} ${this.data.channelIndex}`), 0);
    this.funding.addOutput(fundingOutput(local.fundingPubkey, remote.fundingPubkey).scriptPubkey, fundingSatoshis);
    const { txid, outputIndex } = options.outpoint ?? { txid: this.funding.getHash(), outputIndex: 0 };
    this.send({ type: 'fundingReady', transaction: this.funding.toBuffer(), txid, outputIndex });
  }

  /** Opens the channel up to where it waits for its funding. */
  reachConfirming(options: ProposeOptions = {}): void {
    this.propose(options);
    this.settle();
  }

  /** Delivers the waiting funding_created past the check for twins, which earlier versions lacked. */
  fundUnchecked(): void {
    const [message] = this.outbox.splice(0);
    const { index: channelIndex } = this.#bench.channelOf(this.name);
    const event = { type: 'message', message: message! } as const;
    this.#bench.run((turn) => turn.dispatch({ to: 'channel', channelIndex, event, bytes: encodeMessage(message!) }));
  }

  /** Opens the channel up to its normal state. */
  reachNormal(options: ProposeOptions = {}): void {
    this.reachConfirming(options);
    this.confirm();
  }

  /** Mines the funding, deep enough for both. */
  confirm(): void {
    const at = this.#bench.left.length;
    this.#bench.block({ transactions: [new Transaction(), this.funding] });
    const blockHeight = this.#bench.blockHeight;
    this.#bench.block();
    const { value: amountSat, script } = this.funding.outs[0]!;
    this.send({ type: 'fundingDepth', depth: 2, blockHeight, transactionIndex: 1, amountSat, script });
    this.settle(at);
  }
}
