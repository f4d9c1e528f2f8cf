/** Plays a wallet app of the victim, which asks for more than its budget, and a relay in memory that replays requests. */
import * as nip44 from 'nostr-tools/nip44';
import { finalizeEvent, type NostrEvent } from 'nostr-tools/pure';
import { sha256 } from '../../../../../protocols/crypto/hash.ts';
import { bytesOf, hexOf } from '../../../../../protocols/hex.ts';
import type { Msat } from '../../../../../protocols/units.ts';
import type { Clock } from '../../../../common/runtime/clock.ts';
import { loadNwcService } from '../../../../features/nwc/connections.ts';
import { KINDS, secondsOf } from '../../../../features/nwc/envelope.ts';
import type { NostrTransport, RelayHandlers, RelaySocket } from '../../../../features/nwc/transport.ts';
import type { Seeded } from '../../seeded.ts';
import type { Action } from '../moves.ts';
import type { Neighbour } from '../neighbour.ts';
import { answerOf, type Payment } from '../payments.ts';
import type { World } from '../world.ts';
import type { Owner } from './owner.ts';
import type { Handout } from './witness.ts';

const DELAY_MS = 5;
const ANSWER_MS = 1_000;

export class WalletApp implements NostrTransport {
  readonly clock: Clock;
  /** The app has asked for these. */
  readonly payments: Payment[] = [];
  readonly #world: World;
  readonly #random: Seeded;
  readonly #requests: NostrEvent[] = [];
  #keys: { readonly secret: Uint8Array; readonly wallet: string; readonly conversation: Uint8Array } | undefined;
  #deliver: ((request: NostrEvent) => void) | undefined;
  readonly #answers: NostrEvent[] = [];

  constructor(world: World) {
    this.clock = world.mesh.clock;
    this.#world = world;
    this.#random = world.mesh.random.fork('wallet app');
  }

  defaultRelays(): Promise<readonly string[]> {
    return Promise.resolve(['wss://relay.invalid']);
  }

  /** Each new subscription gets all requests again, also after a restart of the node. */
  open(_url: string, handlers: RelayHandlers): RelaySocket {
    let isOpen = true;
    const soon = (call: () => void): void => void this.clock.setTimer(DELAY_MS, () => isOpen && call());
    const say = (...message: unknown[]): void => soon(() => handlers.onMessage(JSON.stringify(message)));
    soon(() => handlers.onOpen());
    const send = (text: string): void => {
      const [type, subject, filter] = JSON.parse(text) as [string, NostrEvent, { kinds?: number[] }?];
      if (type === 'EVENT' && subject.kind === KINDS.response) this.#answers.push(subject);
      if (type === 'EVENT') say('OK', subject.id, true, '');
      if (filter?.kinds?.includes(KINDS.request) === true) {
        this.#deliver = (request) => say('EVENT', subject, request);
        this.#requests.forEach(this.#deliver);
      }
      if (type === 'REQ') say('EOSE', subject);
    };
    return { send, close: () => void (isOpen = false) };
  }

  async connect(owner: Owner, budgetSat: number): Promise<void> {
    // Virtual time would race ahead while the node waits for this module.
    await loadNwcService();
    const limits = { name: 'app', budgetSat: BigInt(budgetSat), per: 'total' } as const;
    const { uri, walletPubkey: wallet } = await this.#world.mesh.outcome(owner.api.createnwc(limits));
    const secret = bytesOf(uri.slice(uri.lastIndexOf('=') + 1));
    this.#keys = { secret, wallet, conversation: nip44.getConversationKey(secret, wallet) };
  }

  async do(move: Action<'appPay' | 'replay'>): Promise<void> {
    const { mesh, note } = this.#world;
    const numBefore = this.#answers.length;
    const asked = move.kind === 'appPay' ? Array.from({ length: move.count }, () => this.#keysend(move)) : [];
    for (const request of this.#requests.slice(-asked.length)) this.#deliver?.(request);
    await mesh.runFor(ANSWER_MS);
    if (move.kind === 'replay' ? numBefore > 0 : asked.some(({ outgoing }) => outgoing !== undefined)) note(move.kind);
  }

  /** Resolves with undefined if the node refuses, or does not answer. */
  async makeInvoice(amountMsat: Msat): Promise<Handout | undefined> {
    const { clock } = this.#world.mesh;
    const request = this.#request('make_invoice', { amount: Number(amountMsat) });
    this.#deliver?.(request);
    const answer = (): NostrEvent | undefined => this.#answers.find(({ tags }) => tags.flat().includes(request.id));
    await clock.run({ untilMs: clock.now() + ANSWER_MS, until: () => answer() !== undefined });
    const content = answer()?.content;
    if (content === undefined || this.#keys === undefined) return undefined;
    const { result } = JSON.parse(nip44.decrypt(content, this.#keys.conversation)) as {
      result?: { invoice: string; warning?: string } | null;
    };
    return result ? { invoice: result.invoice, inboundWarning: result.warning } : undefined;
  }

  #keysend(move: Action<'appPay'>): Payment {
    const { payments, neighbours } = this.#world;
    const preimage = this.#random.bytes(32);
    const payee = neighbours.find(({ name }) => name === move.to) ?? (neighbours.at(-1) as Neighbour);
    this.#request('pay_keysend', { pubkey: payee.nodeId, amount: 1_000 * move.sat, preimage: hexOf(preimage) });
    const payment = payments.expectSend(sha256(preimage), answerOf(payee, move));
    this.payments.push(payment);
    return payment;
  }

  #request(method: string, params: object): NostrEvent {
    if (this.#keys === undefined) throw new Error('expected a wallet app that is connected');
    const { secret, wallet, conversation } = this.#keys;
    const content = nip44.encrypt(JSON.stringify({ method, params }), conversation, this.#random.bytes(32));
    const tags = [
      ['p', wallet],
      ['encryption', 'nip44_v2'],
    ];
    const template = { kind: KINDS.request, created_at: secondsOf(this.clock.now()), tags, content };
    const request = finalizeEvent(template, secret);
    this.#requests.push(request);
    return request;
  }
}
