/** Two nodes of nobody's have channels on the chain here, and say of them whatever a test likes. */
import { address, networks } from 'bitcoinjs-lib';
import { fundingOutput } from '../../../machines/commitment/funding.ts';
import {
  assembleChannelAnnouncement,
  signChannelAnnouncement,
  unsignedChannelAnnouncement,
} from '../../../protocols/gossip/channel-announcement.ts';
import { decodeGossip, encodeGossip, signedHash, type Gossip } from '../../../protocols/gossip/gossip-message.ts';
import { scidFromParts } from '../../../protocols/gossip/short-channel-id.ts';
import { encodeFeatureBits } from '../../../protocols/wire/features.ts';
import { encodeMessage, type MessageOf } from '../../../protocols/wire/messages.ts';
import type { ChainProcess } from '../../../src/devnet/cluster/chain-process.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import { lightning, TestNode } from '../../e2e/network-node.ts';
import { REGTEST_CHAIN_HASH } from '../channel/pair.ts';
import { keysOf, update, type Keys } from '../graph/gossip.ts';

const WAIT_MS = 30_000;
const chainHash = REGTEST_CHAIN_HASH;
/**
 * All that nodes insist on (data loss protection, onions, static keys, payment secrets, channel types), and no gossip
 * to ask for.
 */
const FEATURES = encodeFeatureBits([1, 9, 13, 15, 45]);

export class Stranger {
  readonly alice = keysOf(201);
  readonly bob = keysOf(202);
  readonly #node = new TestNode(lightning({ chainHash }, new Uint8Array(32).fill(201)));
  #timestamp = 0;

  async start(): Promise<void> {
    await this.#node.start();
  }

  stop(): Promise<void> {
    return this.#node.network.stop();
  }

  /** Connects to a node and greets it, as who has nothing to share. */
  async greet(nodeId: string, at: string): Promise<void> {
    const before = this.#node.messages.length;
    await this.#node.network.connect(nodeId, at);
    this.tell(
      nodeId,
      encodeMessage({ type: 'init', globalfeatures: new Uint8Array(), features: FEATURES, networks: [chainHash] }),
    );
    await waitUntil('the node greets the stranger', WAIT_MS, async () =>
      this.#node.messages.length > before ? undefined : 'it says nothing',
    );
  }

  tell(nodeId: string, ...messages: readonly Uint8Array[]): void {
    this.#node.network.send(nodeId, messages);
  }

  /** Mines the output of a channel; six more blocks let it be announced. */
  async fund(chain: ChainProcess): Promise<bigint> {
    const { scriptPubkey } = fundingOutput(this.alice.bitcoinKey, this.bob.bitcoinKey);
    await chain.mine(1, address.fromOutputScript(scriptPubkey, networks.regtest));
    return scidFromParts({ blockHeight: await chain.height(), transactionIndex: 0, outputIndex: 0 });
  }

  announcement(shortChannelId: bigint): Uint8Array {
    const { alice, bob } = this;
    const [first, second] = [alice, bob].map(({ publicKey, bitcoinKey }) => ({ nodeId: publicKey, bitcoinKey })) as [
      End,
      End,
    ];
    const unsigned = unsignedChannelAnnouncement({ chainHash, shortChannelId, features: new Uint8Array() }, [
      first,
      second,
    ]);
    const sign = (keys: Keys) => signChannelAnnouncement(unsigned, keys.sign, keys.signWithBitcoinKey);
    return assembleChannelAnnouncement(unsigned, alice.publicKey, sign(alice), sign(bob)).raw;
  }

  /**
   * Both directions, the first of which may be extended by anything. Nodes tell each other by themselves what is new
   * since they met.
   */
  policies(shortChannelId: bigint, feeBaseMsat: number, { extension, ageSeconds = 0 }: Saying = {}): Uint8Array[] {
    const timestamp = (this.#timestamp = Math.max(this.#timestamp + 1, Math.floor(Date.now() / 1000) - ageSeconds));
    const [ours, theirs] = [
      [this.alice, this.bob],
      [this.bob, this.alice],
    ].map(([from, to]) => update(shortChannelId, from!, to!, { chainHash, timestamp, feeBaseMsat })) as [
      Uint8Array,
      Uint8Array,
    ];
    return [extension === undefined ? ours : this.#extended(ours, extension), theirs];
  }

  #extended(template: Uint8Array, extension: Uint8Array): Uint8Array {
    const message = { ...decodeGossip(template).message, extension } as MessageOf<'channel_update'>;
    const signature = this.alice.sign(signedHash(encodeGossip<'channel_update'>(message) as Gossip));
    return encodeGossip<'channel_update'>({ ...message, signature }).raw;
  }
}

interface Saying {
  readonly extension?: Uint8Array;
  readonly ageSeconds?: number;
}

interface End {
  readonly nodeId: Uint8Array;
  readonly bitcoinKey: Uint8Array;
}
