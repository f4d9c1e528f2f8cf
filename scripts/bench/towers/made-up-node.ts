import { randomBytes } from 'node:crypto';
import { perCommitmentSecret, secretStoreOf, type SecretStore } from '../../../machines/commitment/secrets.ts';
import { newSecrets } from '../../../machines/tower/revocations.ts';
import { randomSecretKey } from '../../../protocols/crypto/secret-key.ts';
import { bytesOf } from '../../../protocols/hex.ts';
import { keyOfSecret } from '../../../protocols/noise/handshake.ts';
import {
  coverMessages,
  decodeOwnMessage,
  encodeOwnMessage,
  type OwnMessage,
} from '../../../protocols/watchtower/own-messages.ts';
import type { TowerAddress } from '../../../protocols/watchtower/tower-address.ts';
import { TcpTowerTransport } from '../../../src/adapters/tcp/tower-transport.ts';
import { CHAIN_HASHES } from '../../../src/bitcoin/chain/chain-hashes.ts';
import { PAYOUT } from '../../../src/bitcoin/sweep/worth.ts';
import { systemClock } from '../../../src/common/runtime/clock.ts';
import type { TowerConnection } from '../../../src/lightning/network/tower-transport.ts';

export const CHANNELS = 5;
/** Each channel begins after a million updates, and has this many more in each batch. */
const FIRST_REVOCATIONS = 1_000_000;
const REVOCATIONS_PER_BATCH = 100;

const transport = new TcpTowerTransport(systemClock);
const random = (size: number): Uint8Array => new Uint8Array(randomBytes(size));
const peerSeed = random(32);

/** All made-up peers have the same secrets, so that the bench spends little of the machine on making them. */
const stores = new Map<number, SecretStore>();

function storeAfter(count: number): SecretStore {
  const store = stores.get(count) ?? secretStoreOf(count, (number) => perCommitmentSecret(peerSeed, number));
  stores.set(count, store);
  return store;
}

/** Speaks to a tower as a node with five channels does, over a connection of its own. */
export class MadeUpNode {
  readonly #key = keyOfSecret(randomSecretKey(random));
  readonly #fundings = Array.from({ length: CHANNELS }, () => ({ txid: random(32), outputIndex: 0 }));
  #connection: TowerConnection | undefined;
  #waiting: { resolve(): void; reject(error: Error): void } | undefined;
  #revocations = 0;

  async connect(address: TowerAddress): Promise<void> {
    await transport.dial(address, this.#key, new AbortController().signal, (connection) => {
      this.#connection = connection;
      return {
        onMessage: (bytes) =>
          decodeOwnMessage(bytes).type === 'refused' ? this.#fail('it has refused') : this.#waiting?.resolve(),
        onEnd: (reason) => this.#fail(reason),
      };
    });
    await this.#ask([{ type: 'hello', chainHash: bytesOf(CHAIN_HASHES.regtest), alias: new Uint8Array() }]);
    const terms = {
      obscuringFactor: 0,
      revocationBasepointSecret: randomSecretKey(random),
      delayedPaymentBasepoint: this.#key.publicKey,
      toSelfDelay: 144,
      payoutScript: PAYOUT,
    };
    const watches = this.#fundings.map((funding): OwnMessage => ({ type: 'watch', funding, terms }));
    await this.#ask([...watches, ...this.#covers(FIRST_REVOCATIONS)]);
  }

  /** Resolves when the tower has the next batch of all five channels on its disk. */
  cover(): Promise<void> {
    return this.#ask(this.#covers(this.#revocations + REVOCATIONS_PER_BATCH));
  }

  async close(): Promise<void> {
    await this.#connection?.close();
  }

  #covers(revocations: number): OwnMessage[] {
    const knownRevocations = this.#revocations;
    this.#revocations = revocations;
    const secrets = newSecrets(storeAfter(revocations), knownRevocations);
    return coverMessages(
      this.#fundings.map((funding) => ({
        funding,
        revocations,
        ownRevocations: revocations,
        knownRevocations,
        secrets,
      })),
    );
  }

  #ask(messages: readonly OwnMessage[]): Promise<void> {
    this.#connection?.send(messages.map(encodeOwnMessage));
    return new Promise((resolve, reject) => (this.#waiting = { resolve, reject }));
  }

  #fail(reason: string): void {
    this.#waiting?.reject(new Error(`the tower has ended a connection: ${reason}`));
  }
}
