/** The cookies of a person's browser: one opens its credit, and the others name invoices that it may yet pay. */
import { createHash, createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { connectionOf, type PaidRequest } from '../http/paid-request.ts';

/** Browsers keep no cookie for longer. */
const COOKIE_SECONDS = 400 * 86_400;
const OURS = /^\s*(__Host-)?runnel-[\da-f]{8}(-[\da-f]{8})?=/;

/** Takes the paywall's cookies out of a `Cookie` header. */
export const withoutPaywallCookies = (header: string): string =>
  header
    .split(';')
    .filter((cookie) => !OURS.test(cookie))
    .join(';')
    .trim();

/** Reads the cookies of one request, and collects the changes for its answer. */
export class Cookies {
  /** The values of the answer's `Set-Cookie` headers, by the cookie's name. */
  readonly #changes = new Map<string, string>();
  readonly #values = new Map<string, string>();
  readonly #rootKey: Uint8Array;
  readonly #name: string;

  constructor(rootKey: Uint8Array, request: PaidRequest, isBehindProxy: boolean) {
    this.#rootKey = rootKey;
    // With the prefix, no other subdomain can plant a cookie whose value it knows (RFC 6265bis, "Cookie Name
    // Prefixes"). It needs HTTPS, which a developer's own machine lacks. Paywalls on one host get different names.
    const prefix = !isBehindProxy && isLoopback(request.host) ? '' : '__Host-';
    this.#name = `${prefix}runnel-${this.#mac('cookie name').slice(0, 8)}`;
    for (const cookie of request.header('cookie')?.split(/[;,]/) ?? []) {
      const [name = '', value = ''] = cookie.trim().split('=');
      if (name.startsWith(this.#name) && OURS.test(cookie)) this.#values.set(name, value);
    }
  }

  get changes(): string[] {
    return [...this.#changes.values()];
  }

  /** A plain hash would not do: other credits are named by a payment hash, whose preimage forwarding nodes know. */
  get creditId(): string | undefined {
    const secret = this.#secret;
    return secret && this.#mac(`browser credit ${secret}`);
  }

  /** Gives the browser a cookie for its credit, or renews the one that it has. */
  keepCredit(): void {
    this.#set(this.#name, this.#secret ?? randomBytes(32).toString('hex'), COOKIE_SECONDS);
  }

  /** Returns the payment hashes by their cookies' names. Browsers list the oldest first (RFC 6265, section 5.4). */
  invoices(): Map<string, string> {
    const found = new Map<string, string>();
    for (const [name, value] of this.#values) {
      const paymentHash = this.verified(value);
      if (paymentHash !== undefined) found.set(name, paymentHash);
    }
    return found;
  }

  /** Each address has a cookie of its own, so that tabs do not overwrite each other's. */
  nameFor({ method, target }: PaidRequest): string {
    return `${this.#name}-${createHash('sha256').update(`${method} ${target}`).digest('hex').slice(0, 8)}`;
  }

  keepInvoice(name: string, paymentHash: string): void {
    this.#set(name, this.signed(paymentHash), COOKIE_SECONDS);
  }

  remove(name: string): void {
    this.#set(name, '', 0);
  }

  /** Whoever shows the signed hash gets the invoice's money as credit. The invoice and its preimage do not suffice. */
  signed(paymentHash: string): string {
    return paymentHash + this.#mac(`browser invoice ${paymentHash}`).slice(0, 32);
  }

  /** Returns the payment hash if this paywall has signed it. */
  verified(text: string): string | undefined {
    if (!/^[\da-f]{96}$/.test(text)) return undefined;
    const paymentHash = text.slice(0, 64);
    return timingSafeEqual(Buffer.from(text), Buffer.from(this.signed(paymentHash))) ? paymentHash : undefined;
  }

  get #secret(): string | undefined {
    return /^[\da-f]{64}$/.exec(this.#values.get(this.#name) ?? '')?.[0];
  }

  #set(name: string, value: string, seconds: number): void {
    const secure = name.startsWith('__Host-') ? '; Secure' : '';
    this.#changes.set(name, `${name}=${value}; Max-Age=${seconds}; Path=/; HttpOnly; SameSite=Lax${secure}`);
  }

  #mac(text: string): string {
    return createHmac('sha256', this.#rootKey).update(text).digest('hex');
  }
}

const isLoopback = (host: string): boolean =>
  URL.canParse(`http://${host}`) && connectionOf(new URL(`http://${host}`)).address !== undefined;
