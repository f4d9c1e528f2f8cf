import { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { negotiated } from '../../../machines/channel/context.ts';
import { revokedNumberOf } from '../../../machines/channel/resolution/spending.ts';
import { deriveCommitmentKeys } from '../../../machines/commitment/keys.ts';
import { p2wsh, toLocalScript } from '../../../machines/commitment/scripts.ts';
import { lookupSecret, secretIndex } from '../../../machines/commitment/secrets.ts';
import { witnessSighash } from '../../../machines/commitment/transaction-hash.ts';
import { justiceToSign } from '../../../machines/tower/lnd-justice.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { SIGHASH_ALL, toWitnessSignature } from '../../../protocols/crypto/witness-signature.ts';
import { keyOfSecret, type StaticKey } from '../../../protocols/noise/handshake.ts';
import {
  BLOB_BYTES,
  breachHint,
  encryptKit,
  HINT_BYTES,
  NONCE_BYTES,
  type JusticeKit,
} from '../../../protocols/watchtower/lnd-blob.ts';
import {
  BLOB_TYPES,
  CLIENT_FEATURES,
  decodeLndMessage,
  encodeLndMessage,
  type LndMessage,
  type LndMessageOf,
} from '../../../protocols/watchtower/lnd-messages.ts';
import type { TowerAddress } from '../../../protocols/watchtower/tower-address.ts';
import type { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import { MeshProcess } from '../../../src/devnet/testing/simulated/process.ts';
import type { TowerConnection } from '../../../src/lightning/network/tower-transport.ts';
import { REGTEST_CHAIN_HASH } from '../channel/pair.ts';
import { channelOf } from '../endings/endings.ts';
import { TO_SELF_DELAY, type Guarded } from './guarded.ts';

export const INIT: LndMessageOf<'init'> = { type: 'init', features: CLIENT_FEATURES, chainHash: REGTEST_CHAIN_HASH };
/** The penalties of a scripted guest pay here. */
export const PAYOUT_SCRIPT = Uint8Array.of(0, 20, ...new Uint8Array(20).fill(7));

export type SessionTerms = Partial<Omit<LndMessageOf<'create_session'>, 'type'>>;
export type State = Pick<LndMessageOf<'state_update'>, 'hint' | 'blob'>;

/** A connection has brought these messages after the tower's `init`. */
export interface Line {
  readonly received: LndMessage[];
  isGreeted: boolean;
  isHungUp: boolean;
  connection: TowerConnection;
}

/** A client of lnd's protocol with the key of one session. It says what a test tells it to, right or wrong. */
export class ScriptedGuest {
  readonly #mesh: Mesh;
  readonly #address: TowerAddress;
  readonly #key: StaticKey;
  #lastApplied = 0;

  constructor(mesh: Mesh, address: TowerAddress) {
    this.#mesh = mesh;
    this.#address = address;
    this.#key = keyOfSecret(mesh.random.bytes(32));
  }

  /** Connects and sends the messages at once. */
  async dial(...messages: readonly (LndMessage | Uint8Array)[]): Promise<Line> {
    const line = { received: [], isGreeted: false, isHungUp: false } as unknown as Line;
    const transport = this.#mesh.world.towers.transport(new MeshProcess({ ended() {}, commitFailed() {} }));
    const dialled = transport.dial(this.#address, this.#key, new AbortController().signal, (connection) => {
      line.connection = connection;
      return {
        onMessage(bytes) {
          const message = decodeLndMessage(bytes);
          if (message.type === 'init') line.isGreeted = true;
          else line.received.push(message);
        },
        onEnd: () => void (line.isHungUp = true),
      };
    });
    await this.#mesh.outcome(dialled);
    line.connection.send(messages.map((each) => (each instanceof Uint8Array ? each : encodeLndMessage(each))));
    return line;
  }

  /** Returns the tower's replies to these messages, once it has hung up. */
  async say(...messages: readonly (LndMessage | Uint8Array)[]): Promise<LndMessage[]> {
    const line = await this.dial(INIT, ...messages);
    await this.#mesh.until('the tower hangs up', () => line.isHungUp);
    return line.received;
  }

  /** Returns the code of the reply, or undefined if none came. */
  async create(terms: SessionTerms = {}): Promise<number | undefined> {
    return codesOf(await this.say(createSession(terms)))[0];
  }

  /** Sends the session's next states in one go, and returns the codes of the replies. */
  async upload(...states: readonly State[]): Promise<number[]> {
    const lastApplied = this.#lastApplied;
    const updates = states.map((state, index) =>
      update(lastApplied + 1 + index, state, { lastApplied, isComplete: index === states.length - 1 }),
    );
    const codes = codesOf(await this.say(...updates));
    this.#lastApplied += codes.filter((code) => code === 0).length;
    return codes;
  }

  async delete(): Promise<number | undefined> {
    return codesOf(await this.say({ type: 'delete_session' }))[0];
  }
}

export const codesOf = (replies: readonly LndMessage[]): number[] =>
  replies.flatMap((reply) => ('code' in reply ? reply.code : []));

export const createSession = (terms: SessionTerms = {}): LndMessage => ({
  type: 'create_session',
  blobType: BLOB_TYPES.anchors,
  maxUpdates: 1_024,
  rewardBase: 0,
  rewardRate: 0,
  feeratePerKw: 2_500,
  ...terms,
});

export const update = (
  sequenceNumber: number,
  state: State,
  { lastApplied = 0, isComplete = false } = {},
): LndMessage => ({ type: 'state_update', sequenceNumber, lastApplied, isComplete, ...state });

export const randomStates = ({ random }: Mesh, count: number): State[] =>
  Array.from({ length: count }, () => ({ hint: random.bytes(HINT_BYTES), blob: random.bytes(BLOB_BYTES) }));

/** Returns mallory's own output of a commitment that she has revoked, with its keys. */
function toLocalOf({ channel }: Guarded, commitment: Transaction) {
  const { local, remote, remoteSecrets } = negotiated(channel.data);
  const secret = lookupSecret(remoteSecrets, secretIndex(revokedNumberOf(channel.data, commitment)!))!;
  const keys = deriveCommitmentKeys('anchors', secp256k1.publicKey(secret), remote, local);
  const witnessScript = toLocalScript(keys, local.toSelfDelay);
  const outputIndex = commitment.outs.findIndex(({ script }) => equals(script, p2wsh(witnessScript)));
  const amountSat = commitment.outs[outputIndex]!.value;
  return { txid: commitment.getHash(), outputIndex, amountSat, witnessScript, keys, secret };
}

/** Returns what bob would send for a commitment that mallory has revoked, with these changes to the kit. */
export function stateFor(
  guarded: Guarded,
  commitment: Transaction,
  feeratePerKw = 2_500,
  changes: Partial<JusticeKit> = {},
): State {
  const { mesh, bob, channel } = guarded;
  const { keys, secret, ...toLocal } = toLocalOf(guarded, commitment);
  const { sighash } = justiceToSign({ blobType: BLOB_TYPES.anchors, feeratePerKw }, toLocal, PAYOUT_SCRIPT);
  const kit = {
    payoutScript: PAYOUT_SCRIPT,
    revocationPubkey: keys.revocationPubkey,
    localDelayedPubkey: keys.localDelayedPubkey,
    toSelfDelay: TO_SELF_DELAY,
    toLocalSignature: bob.node.options.signer.channel(channel.index).signRevokedOutput(sighash, secret),
    ...changes,
  };
  return { hint: breachHint(toLocal.txid), blob: encryptKit(kit, toLocal.txid, mesh.random.bytes(NONCE_BYTES)) };
}

/** Returns the transaction by which mallory takes her output of a revoked commitment after the delay. */
export function lootOf(guarded: Guarded, commitment: Transaction): Transaction {
  const { mallory, bob } = guarded;
  const { txid, outputIndex, amountSat, witnessScript, secret } = toLocalOf(guarded, commitment);
  const loot = new Transaction();
  loot.version = 2;
  loot.addInput(txid, outputIndex, TO_SELF_DELAY);
  loot.addOutput(PAYOUT_SCRIPT, amountSat - 1_000n);
  const signature = mallory.node.options.signer
    .channel(channelOf(mallory, bob).index)
    .signDelayedOutput(witnessSighash(loot, witnessScript, amountSat, SIGHASH_ALL), secp256k1.publicKey(secret));
  loot.setWitness(0, [toWitnessSignature(signature, SIGHASH_ALL), new Uint8Array(), witnessScript]);
  return loot;
}
