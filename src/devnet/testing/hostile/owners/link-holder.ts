/** Plays the holders of the victim's withdraw links, who send more invoices than a link allows, and repeat old ones. */
import { sha256 } from '../../../../../protocols/crypto/hash.ts';
import { RunnelError } from '../../../../../protocols/errors.ts';
import { encodeInvoice } from '../../../../../protocols/invoice/encode.ts';
import { toMsat, type Sat } from '../../../../../protocols/units.ts';
import { WITHDRAW_PATH } from '../../../../features/lnurl/withdraw/contract.ts';
import { ONE_PART_FEATURES } from '../../../../lightning/payments/receiving/invoice-maker.ts';
import type { Seeded } from '../../seeded.ts';
import type { Action } from '../moves.ts';
import type { Neighbour } from '../neighbour.ts';
import { answerOf, type Payment } from '../payments.ts';
import type { World } from '../world.ts';

const ANSWER_MS = 1_000;
/** A link outlives every run. */
const EXPIRY_SECONDS = 365 * 86_400;

export interface HeldLink {
  readonly secret: string;
  readonly amountSat: Sat;
  readonly uses: number;
  readonly invoices: Map<Payment, string>;
}

export class LinkHolder {
  /** The wallet app's token has made these, so their payments count against its budget. */
  readonly links: HeldLink[] = [];
  readonly #world: World;
  readonly #random: Seeded;

  constructor(world: World) {
    this.#world = world;
    this.#random = world.mesh.random.fork('link holder');
  }

  async do(move: Action<'claimLink'>): Promise<void> {
    const { mesh, victim, neighbours, note } = this.#world;
    if (move.isNew === true || this.links.length === 0) await mesh.outcome(victim.self.whileUp(this.#create(move)));
    const link = this.links.at(-1);
    if (link === undefined || !victim.self.isUp) return;
    const payee = neighbours.find(({ name }) => name === move.to) ?? (neighbours.at(-1) as Neighbour);
    const asked = Array.from({ length: move.count }, () => this.#addInvoice(link, payee, move));
    // An invoice that has failed is not repeated, since the verdict knows only one HTLC for each payment.
    for (const [payment, invoice] of link.invoices)
      if (asked.includes(payment) || payment.outgoing?.removal === 'fulfilled')
        victim.api.paywithdrawlink({ secret: link.secret, invoice }).catch(unlessRefused);
    await mesh.runFor(ANSWER_MS);
    if (asked.some(({ outgoing }) => outgoing !== undefined)) note(move.kind);
  }

  async #create({ sat, uses }: Action<'claimLink'>): Promise<void> {
    const { node, api } = this.#world.victim;
    const token = node.tokens.list().find(({ name }) => name === 'app');
    const amountSat = BigInt(sat);
    const servedAt = { url: 'https://victim.invalid', path: WITHDRAW_PATH };
    const terms = { amountMsat: toMsat(amountSat), uses, expirySeconds: EXPIRY_SECONDS, servedAt };
    const made = token && (await api.createwithdrawlink(terms, token).catch(unlessRefused));
    const secret = made && node.features.lnurl.links.store.get(made.linkId)?.text.split('/').at(-1);
    if (secret) this.links.push({ secret, amountSat, uses, invoices: new Map() });
  }

  #addInvoice(link: HeldLink, payee: Neighbour, move: Action<'claimLink'>): Payment {
    const { mesh, payments, victim } = this.#world;
    const preimage = this.#random.bytes(32);
    const payment = Object.assign(payments.expectSend(sha256(preimage), answerOf(payee, move)), { preimage });
    const fields = {
      currency: victim.node.payments.currency,
      amountMsat: toMsat(link.amountSat),
      timestamp: Math.floor(mesh.clock.now() / 1_000),
      paymentHash: payment.hash,
      paymentSecret: this.#random.bytes(32),
      description: 'claim',
      minFinalCltvExpiryDelta: 42,
      features: ONE_PART_FEATURES,
    };
    link.invoices.set(payment, encodeInvoice(fields, payee.signer.node.signInvoice));
    return payment;
  }
}

function unlessRefused(error: unknown): undefined {
  if (error instanceof RunnelError) return undefined;
  throw error;
}
