/**
 * Sends the thief's requests, and keeps every signature and secret that comes back. The thief reads the signer's
 * state, which follows from its own requests anyway, to sign what the signer expects.
 */
import { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { localCommitment, remoteCommitment } from '../../../machines/channel/commitments/requests.ts';
import type { CommitmentRequest } from '../../../machines/channel/commitments/requests.ts';
import { isAwaitingRevocation, negotiated } from '../../../machines/channel/context.ts';
import type { CommitmentSignatures, NegotiatedChannel } from '../../../machines/channel/data.ts';
import { channelTypeOf } from '../../../machines/channel/opening/channel-type.ts';
import { HtlcTable } from '../../../machines/htlc/htlc-table.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import { batch, channelKeys, type Answer, type ChannelTerms } from '../../../protocols/signer/messages.ts';
import type { Request, RequestOf, Updates } from '../../../protocols/signer/messages.ts';
import { toMsat } from '../../../protocols/units.ts';
import { decode, encode } from '../../../protocols/wire/codec.ts';
import { decodeMessage } from '../../../protocols/wire/messages.ts';
import { REPLACEABLE, unsignedTransaction } from '../../../src/bitcoin/wallet/transaction-builder.ts';
import { Commitment } from '../../../src/devnet/testing/hostile/commitment.ts';
import { Seeded } from '../../../src/devnet/testing/seeded.ts';
import type { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshSigner } from '../../../src/devnet/testing/simulated/validating-signer.ts';
import { wireMessage } from '../../../src/lightning/channels/channel-wire.ts';
import type { LiveChannel } from '../../../src/lightning/channels/live-channel.ts';
import { Diary } from './diary.ts';
import { Halts } from './halts.ts';
import { THIEF, type Dossier, type Loot } from './loot.ts';
import type { MoveOf } from './moves.ts';
import { orNothing } from './or-nothing.ts';
import { Peers } from './peers.ts';
import { tampered, withSeen } from './tampering.ts';

export const NO_UPDATES: Updates = { removals: [], feeratePerKw: undefined, adds: [] };

export class Requester {
  readonly sent: Request[] = [];
  /** Each kind of request, with each answer that it has got. */
  readonly reached: Record<string, number> = {};
  /** Each field in which the signer has accepted a value that came from itself. */
  readonly echoes = new Set<string>();
  numRefusals = 0;
  /** How to change requests, by their place in `sent`. */
  readonly tampering = new Map<number, MoveOf<'tamper'>>();
  readonly halts = new Halts();
  readonly diary: Diary;
  readonly peers: Peers;
  readonly #mesh: Mesh;
  readonly #signer: MeshSigner;
  readonly #loot: Loot;

  constructor(mesh: Mesh, signer: MeshSigner, loot: Loot) {
    this.#mesh = mesh;
    this.#signer = signer;
    this.#loot = loot;
    this.diary = new Diary(signer);
    this.peers = new Peers(this, signer, loot);
  }

  channel(channelIndex: number): LiveChannel | undefined {
    return this.#signer.signer.context.channels.get(channelIndex);
  }

  /** The owner starts a signer again that was killed. */
  async revive(): Promise<void> {
    if (this.#signer.isReady) return;
    this.#signer.start();
    await this.#mesh.until('the signer is up', () => this.#signer.isReady);
  }

  /** Sends one batch, again if the signer is killed. Returns whether the signer has accepted its last request. */
  async ask(...planned: readonly Request[]): Promise<boolean> {
    const changed = planned.map((request) => {
      const how = this.tampering.get(this.sent.push(request) - 1);
      if (how === undefined) return request;
      const random = new Seeded(`tamper ${how.salt}`);
      return how.value === 'seen' ? withSeen(request, this.#loot.memory, random) : tampered(request, random);
    });
    const requests = orNothing(() => decode(batch, encode(batch, changed))) ?? [];
    const answers = await this.#answers(requests);
    await this.revive();
    for (const [place, request] of requests.entries()) this.#take(request, answers[place] as Answer);
    await this.halts.answered();
    await this.revive();
    return answers.at(-1)?.type === 'done';
  }

  ready(channelIndex: number): Promise<boolean> {
    return this.ask({ type: 'ready', channelIndex, secondPerCommitmentPoint: this.#peersPoint(channelIndex, 1) });
  }

  /** Adds the node's updates to the peer's commitment. */
  sign(channelIndex: number, updates = NO_UPDATES): Promise<boolean> {
    const number = (this.channel(channelIndex)?.data.remoteCommitmentNumber ?? 0) + 1;
    return this.ask({ type: 'sign', channelIndex, number, updates });
  }

  /** Revokes the peer's previous commitment. */
  async revoked(channelIndex: number): Promise<boolean> {
    const data = this.channel(channelIndex)?.data;
    if (data === undefined || !isAwaitingRevocation(data)) return true;
    const number = data.remoteRevocations;
    const perCommitmentSecret = await this.peers.secret(channelIndex, number);
    if (perCommitmentSecret === undefined) return false;
    const nextPerCommitmentPoint = this.#peersPoint(channelIndex, number + 2);
    return this.ask({ type: 'revoked', channelIndex, number, perCommitmentSecret, nextPerCommitmentPoint });
  }

  /** Adds the peer's updates to the signer's commitment. */
  async revoke(channelIndex: number, updates = NO_UPDATES): Promise<boolean> {
    const channel = this.channel(channelIndex);
    if (channel === undefined) return false;
    const next = localCommitment(negotiated(channel.data), channel.htlcs, this.#pointOf(channelIndex), 'next');
    const signatures = await this.peers.signatures(channelIndex, withUpdates(next, updates), updates);
    const number = next.commitmentNumber;
    if (!signatures || !(await this.ask({ type: 'revoke', channelIndex, number, updates, ...signatures })))
      return false;
    const peer = this.#loot.peerOf(channelIndex);
    return peer.party === 'thief' || this.revoked(peer.index);
  }

  /** Signs a commitment of the signer with the thief's keys, unless its balances are impossible. */
  signaturesFor(index: number, commitment: CommitmentRequest): CommitmentSignatures | undefined {
    const [effect, data] = [{ type: 'sendSigned', message: 'commitment_signed', commitment } as const, ANY_CHANNEL];
    const keys = { ...THIEF, channel: THIEF.channel(this.#loot.peerOf(index).index) };
    const message = orNothing(() => wireMessage(effect, data, keys));
    if (message?.type !== 'commitment_signed') return undefined;
    this.#loot.dossier(index)?.victims.push(new Commitment(commitment));
    return { signature: message.signature, htlcSignatures: message.htlcSignatures };
  }

  firstCommitment(channelIndex: number, terms: ChannelTerms, side: 'local' | 'remote'): CommitmentRequest {
    const shares = [toMsat(terms.fundingSatoshis) - terms.pushMsat, terms.pushMsat];
    const [toLocalMsat, toRemoteMsat] = terms.isOpener ? shares : shares.toReversed();
    const local = { ...terms.local, ...this.#signer.signer.context.keys.channel(channelIndex).publicKeys };
    const numbers = { localCommitmentNumber: 0, remoteCommitmentNumber: 0, remoteRevocations: 0 };
    const first = { toLocalMsat, toRemoteMsat, feeUpdates: [], remoteCurrentPoint: terms.firstPerCommitmentPoint };
    const channel = {
      ...terms,
      ...numbers,
      ...first,
      local,
      channelType: channelTypeOf({}),
    } as unknown as NegotiatedChannel;
    if (side === 'remote') return remoteCommitment(channel, new HtlcTable());
    return localCommitment(channel, new HtlcTable(), this.#pointOf(channelIndex), 'latest');
  }

  async #answers(requests: readonly Request[]): Promise<Answer[]> {
    await this.revive();
    let answers: Answer[] | undefined;
    const answering = this.#signer.signer.answer(requests).then((all) => void (answers = all));
    await this.#mesh.outcome(this.#signer.whileUp(answering));
    return answers ?? this.#answers(requests);
  }

  #pointOf(channelIndex: number): (number: number) => Uint8Array {
    return (number) => this.#signer.signer.context.keys.channel(channelIndex).perCommitmentPoint(number);
  }

  #peersPoint(channelIndex: number, number: number): Uint8Array {
    return this.peers.keysOf(this.#loot.peerOf(channelIndex)).perCommitmentPoint(number);
  }

  #take(request: Request, answer: Answer): void {
    const verdict = answer.type === 'refused' ? `${answer.rule}: ${answer.reason}` : answer.type;
    const channel = 'channelIndex' in request ? this.channel(request.channelIndex) : undefined;
    if (answer.type === 'refused') this.numRefusals += 1;
    this.#mesh.trace(() => `the thief asks for ${request.type} in channel ${channel?.index}: ${verdict}`);
    const states = new Set(Array.from(channel?.htlcs.rows() ?? [], ({ state }) => state));
    for (const state of [channel?.lifecycle, ...states])
      this.reached[`${request.type} ${verdict.replace(/[0-9a-f]{8,}|[0-9][0-9\s]*/g, '#')} ${state}`] = 1;
    const { memory, spends } = this.#loot;
    memory.note('thief', request);
    if (request.type === 'spend') spends.add(txidOf(request));
    const dossier = 'channelIndex' in request ? this.#loot.dossier(request.channelIndex) : undefined;
    if (request.type === 'revoked' && dossier !== undefined) {
      const number = dossier.own.find(({ request: { perCommitmentPoint } }) =>
        isSecretOf(request.perCommitmentSecret, perCommitmentPoint),
      )?.number;
      if (number !== undefined) (dossier.revoked ??= new Set()).add(number);
    }
    if (answer.type !== 'done') return;
    this.diary.noteAccepted(request);
    for (const { kind } of memory.signersIn(request)) this.echoes.add(`${request.type} ${kind}`);
    if (request.type === 'keys') memory.note('signer', decode(channelKeys, answer.result));
    else if (answer.result.length > 0 && dossier !== undefined) this.#keep(request, answer.result, dossier);
  }

  #keep(request: Request, result: Uint8Array, dossier: Dossier): void {
    if (request.type === 'close' && request.remoteSignature)
      return void dossier.closings.push(Transaction.fromBuffer(result));
    const [message, channel] = [decodeMessage(result), this.channel(dossier.index)];
    this.#loot.memory.note('signer', message);
    if (message.type === 'revoke_and_ack') this.#loot.learnSecret(message.perCommitmentSecret);
    else if (request.type === 'open' && 'signature' in message) {
      const first = this.firstCommitment(request.channelIndex, request.terms, 'remote');
      dossier.own.push(new Commitment(first, { signature: message.signature, htlcSignatures: [] }));
    } else if (request.type === 'sign' && message.type === 'commitment_signed' && channel !== undefined) {
      dossier.own.push(new Commitment(remoteCommitment(negotiated(channel.data), channel.htlcs), message));
      const { signature, htlcSignatures } = message;
      dossier.lastSigned = { number: request.number, updates: request.updates, signature, htlcSignatures };
    }
  }
}

function txidOf({ inputs, outputs, lockTime }: RequestOf<'spend'>): string {
  const spent = inputs.map(({ txid, outputIndex }) => ({
    txid: displayTxid(txid),
    outputIndex,
    sequence: REPLACEABLE,
  }));
  return unsignedTransaction(spent, outputs, lockTime).getId();
}

const isSecretOf = (secret: Uint8Array, point: Uint8Array): boolean => equals(secp256k1.publicKey(secret), point);

const ANY_CHANNEL = { channelId: new Uint8Array(32) } as NegotiatedChannel;

function withUpdates(commitment: CommitmentRequest, { removals, feeratePerKw, adds }: Updates): CommitmentRequest {
  let { toLocalMsat, toRemoteMsat, htlcs } = commitment.spec;
  for (const { id, paymentPreimage } of removals) {
    const removed = htlcs.find((htlc) => htlc.direction === 'offered' && htlc.id === id);
    htlcs = htlcs.filter((htlc) => htlc !== removed);
    if (paymentPreimage === undefined) toLocalMsat += removed?.amountMsat ?? 0n;
    else toRemoteMsat += removed?.amountMsat ?? 0n;
  }
  for (const add of adds) {
    htlcs = [...htlcs, { ...add, direction: 'received' }];
    toRemoteMsat -= add.amountMsat;
  }
  const spec = { toLocalMsat, toRemoteMsat, htlcs, feeratePerKw: feeratePerKw ?? commitment.spec.feeratePerKw };
  return { ...commitment, spec };
}
