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
import { RunnelError } from '../../../protocols/errors.ts';
import { batch, type Answer, type ChannelTerms } from '../../../protocols/signer/messages.ts';
import type { Request, Updates } from '../../../protocols/signer/messages.ts';
import { toMsat } from '../../../protocols/units.ts';
import { decode, encode } from '../../../protocols/wire/codec.ts';
import { decodeMessage } from '../../../protocols/wire/messages.ts';
import { Commitment } from '../../../src/devnet/testing/hostile/commitment.ts';
import { Seeded } from '../../../src/devnet/testing/seeded.ts';
import type { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshSigner } from '../../../src/devnet/testing/simulated/validating-signer.ts';
import { wireMessage } from '../../../src/lightning/channels/channel-wire.ts';
import type { LiveChannel } from '../../../src/lightning/channels/live-channel.ts';
import { THIEF, type Loot } from './loot.ts';

export const NO_UPDATES: Updates = { removals: [], feeratePerKw: undefined, adds: [] };

export class Requester {
  readonly sent: Request[] = [];
  /** Each kind of request, with each answer that it has got. */
  readonly reached: Record<string, number> = {};
  numRefusals = 0;
  /** The salts for changing requests, by their place in `sent`. */
  readonly tampering = new Map<number, number>();
  readonly #mesh: Mesh;
  readonly #signer: MeshSigner;
  readonly #loot: Loot;

  constructor(mesh: Mesh, signer: MeshSigner, loot: Loot) {
    this.#mesh = mesh;
    this.#signer = signer;
    this.#loot = loot;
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
      const salt = this.tampering.get(this.sent.push(request) - 1);
      return salt === undefined ? request : tampered(request, new Seeded(`tamper ${salt}`));
    });
    const requests = orNothing(() => decode(batch, encode(batch, changed))) ?? [];
    const answers = await this.#answers(requests);
    await this.revive();
    for (const [place, request] of requests.entries()) this.#take(request, answers[place] as Answer);
    return answers.at(-1)?.type === 'done';
  }

  /** Adds the node's updates to the thief's commitment. */
  sign(channelIndex: number, updates = NO_UPDATES): Promise<boolean> {
    const number = (this.channel(channelIndex)?.data.remoteCommitmentNumber ?? 0) + 1;
    return this.ask({ type: 'sign', channelIndex, number, updates });
  }

  /** Revokes the thief's previous commitment. */
  async revoked(channelIndex: number): Promise<boolean> {
    const data = this.channel(channelIndex)?.data;
    if (data === undefined || !isAwaitingRevocation(data)) return true;
    const [keys, number] = [THIEF.channel(channelIndex), data.remoteRevocations];
    const perCommitmentSecret = keys.perCommitmentSecret(number, number + 1);
    const nextPerCommitmentPoint = keys.perCommitmentPoint(number + 2);
    return this.ask({ type: 'revoked', channelIndex, number, perCommitmentSecret, nextPerCommitmentPoint });
  }

  /** Adds the thief's updates to the signer's commitment. */
  async revoke(channelIndex: number, updates = NO_UPDATES): Promise<boolean> {
    const channel = this.channel(channelIndex);
    if (channel === undefined) return false;
    const next = localCommitment(negotiated(channel.data), channel.htlcs, this.#pointOf(channelIndex), 'next');
    const commitment = withUpdates(next, updates);
    const signatures = this.signaturesFor(channelIndex, commitment);
    const number = next.commitmentNumber;
    return signatures !== undefined && this.ask({ type: 'revoke', channelIndex, number, updates, ...signatures });
  }

  /** Signs a commitment of the signer, unless its balances are impossible. */
  signaturesFor(index: number, commitment: CommitmentRequest): CommitmentSignatures | undefined {
    const [effect, data] = [{ type: 'sendSigned', message: 'commitment_signed', commitment } as const, ANY_CHANNEL];
    const message = orNothing(() => wireMessage(effect, data, { ...THIEF, channel: THIEF.channel(index) }));
    if (message?.type !== 'commitment_signed') return undefined;
    this.#loot.dossiers.findLast((each) => each.index === index)?.victims.push(new Commitment(commitment));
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

  #take(request: Request, answer: Answer): void {
    const verdict = answer.type === 'refused' ? `${answer.rule}: ${answer.reason}` : answer.type;
    const channel = 'channelIndex' in request ? this.channel(request.channelIndex) : undefined;
    if (answer.type === 'refused') this.numRefusals += 1;
    this.#mesh.trace(() => `the thief asks for ${request.type} in channel ${channel?.index}: ${verdict}`);
    const states = new Set(Array.from(channel?.htlcs.rows() ?? [], ({ state }) => state));
    for (const state of [channel?.lifecycle, ...states])
      this.reached[`${request.type} ${verdict.replace(/[0-9a-f]{8,}|[0-9][0-9\s]*/g, '#')} ${state}`] = 1;
    const dossier = this.#loot.dossiers.findLast(({ index }) => index === Reflect.get(request, 'channelIndex'));
    if (request.type === 'revoked' && dossier !== undefined) {
      const number = dossier.own.find(({ request: { perCommitmentPoint } }) =>
        isSecretOf(request.perCommitmentSecret, perCommitmentPoint),
      )?.number;
      if (number !== undefined) (dossier.revoked ??= new Set()).add(number);
    }
    if (answer.type !== 'done' || answer.result.length === 0 || dossier === undefined || request.type === 'keys')
      return;
    if (request.type === 'close' && request.remoteSignature)
      return void dossier.closings.push(Transaction.fromBuffer(answer.result));
    const message = decodeMessage(answer.result);
    if (message.type === 'revoke_and_ack') this.#loot.learnSecret(message.perCommitmentSecret);
    else if (request.type === 'open' && 'signature' in message) {
      const first = this.firstCommitment(request.channelIndex, request.terms, 'remote');
      dossier.own.push(new Commitment(first, { signature: message.signature, htlcSignatures: [] }));
    } else if (message.type === 'commitment_signed' && channel !== undefined)
      dossier.own.push(new Commitment(remoteCommitment(negotiated(channel.data), channel.htlcs), message));
  }
}

const isSecretOf = (secret: Uint8Array, point: Uint8Array): boolean => equals(secp256k1.publicKey(secret), point);

const ANY_CHANNEL = { channelId: new Uint8Array(32) } as NegotiatedChannel;

/** Returns undefined if the thief's own code cannot build or encode what it has planned. */
export function orNothing<Result>(work: () => Result): Result | undefined {
  try {
    return work();
  } catch (error) {
    if (error instanceof RunnelError) return undefined;
    throw error;
  }
}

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

const isChangeable = (value: unknown): boolean =>
  value !== undefined && typeof value !== 'string' && !(Array.isArray(value) && value.length === 0);

/** Returns the value with one of its numbers, flags or byte strings changed, or with one item of a list doubled or gone. */
function tampered<Value>(value: Value, random: Seeded): Value {
  const changed = (): unknown => {
    if (typeof value === 'boolean') return !value;
    if (typeof value === 'number') return random.pick([value + 1, value - 1, 0, 100 * value]);
    if (typeof value === 'bigint') return random.pick([value + 1n, value - 1n, 0n, 4n * value]);
    if (value instanceof Uint8Array) return value.map((byte, place) => byte ^ Number(place === value.length - 1));
    if (Array.isArray(value) && random.chance(30)) return random.chance(50) ? value.slice(1) : [...value, ...value];
    const fields = Object.entries<unknown>(value ?? {}).filter(([, each]) => isChangeable(each));
    if (fields.length === 0) return value;
    const [key, field] = random.pick(fields);
    return Object.assign(Array.isArray(value) ? [...value] : { ...(value as object) }, {
      [key]: tampered(field, random),
    });
  };
  return changed() as Value;
}
