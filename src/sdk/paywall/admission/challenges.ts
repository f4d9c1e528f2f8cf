import { problemOf } from '../../../../protocols/http402/problems.ts';
import { maxOf, minOf, toMsat, toSatCeil, type Msat } from '../../../../protocols/units.ts';
import type { CreditAccount } from '../credit/credit-account.ts';
import type { PaidRequest } from '../http/paid-request.ts';
import { atRate, type Tariff } from '../prices.ts';
import type { NodeTerms } from '../streams/node-terms.ts';
import { problemAnswer, type Answer } from './answer.ts';
import type { ChallengeRate } from './challenge-rate.ts';
import { Descriptions } from './descriptions.ts';
import { writeChallenges } from './offers.ts';
import type { Quotes } from './quotes.ts';
import type { Refusal } from './refusal.ts';
import type { ConvertedAt, Seller, SellerInvoice } from './seller.ts';

export interface ChallengerOptions {
  readonly rootKey: Uint8Array;
  readonly name: string;
  readonly seller: Seller;
  readonly quotes: Quotes;
  readonly rate: ChallengeRate;
  readonly creditMsat: Msat | undefined;
  readonly maxCreditMsat: Msat;
  /** Undefined if the shop takes no stream channels. */
  readonly streamTerms: NodeTerms | undefined;
}

interface Due {
  /** The tariff at the present exchange rate. */
  readonly tariff: Tariff;
  readonly amountMsat: Msat;
  readonly convertedAt: ConvertedAt;
}

/**
 * Asks for payments. Nothing about a challenge is stored here: it says all that is needed later, and proves that this
 * paywall made it.
 */
export class Challenger {
  readonly #options: ChallengerOptions;
  readonly #descriptions = new Descriptions();

  constructor(options: ChallengerOptions) {
    this.#options = options;
  }

  /** Answers 402 with the ways to pay, 429 to a client that asks too often, or 503 without the node or its rate. */
  async refuse(
    request: PaidRequest,
    asked: Tariff,
    { problem, message: detail, options }: Refusal,
    customer: string | undefined,
  ): Promise<Answer> {
    const { account, more, retrySeconds } = options;
    const due = await this.due(request, asked, account, customer);
    if ('status' in due) return due;
    const { tariff, amountMsat, convertedAt } = due;
    const written = await this.#write(request, tariff, amountMsat, account, convertedAt);
    if (written === undefined) return unavailable;
    const { challenges, unpayable } = written;
    return problemAnswer(
      402,
      {
        ...problemOf(problem),
        detail: unpayable ? `${detail} ${UNPAYABLE}` : detail,
        unpayable,
        description: tariff.description,
        priceMsat: String(tariff.rateMsat),
        price: tariff.price,
        per: tariff.unit,
        creditMsat: String(amountMsat),
        ...(account && { leftMsat: String(account.leftMsat) }),
        ...more,
      },
      {
        'www-authenticate': challenges,
        ...(retrySeconds !== undefined && { 'retry-after': String(retrySeconds) }),
      },
    );
  }

  /** Counts a new invoice against the limits and says what it must ask for, or returns the answer that refuses it. */
  async due(
    request: PaidRequest,
    asked: Tariff,
    account: CreditAccount | undefined,
    customer: string | undefined,
  ): Promise<Due | Answer> {
    const { rate, quotes } = this.#options;
    if (!rate.admits(request.address, customer)) return tooMany;
    let convertedAt: ConvertedAt;
    if (asked.price !== undefined) {
      const { currency } = asked.price;
      const current = await quotes.current(currency);
      if (current === undefined) return unavailable;
      convertedAt = { currency, rate: current };
    }
    const tariff = atRate(asked, convertedAt?.rate);
    const amountMsat = this.#amountFor(request, tariff, account);
    return { tariff, amountMsat, convertedAt };
  }

  /** Has the node make an invoice, and writes the challenges for it. Returns undefined while the node is offline. */
  async #write(
    request: PaidRequest,
    tariff: Tariff,
    amountMsat: Msat,
    account: CreditAccount | undefined,
    convertedAt: ConvertedAt,
  ): Promise<({ readonly challenges: string[] } & Pick<SellerInvoice, 'unpayable'>) | undefined> {
    const { rootKey, seller, name } = this.#options;
    // A stream channel has no invoice that could record a rate, and its payer relies on a price that stays.
    const streamTerms = convertedAt === undefined ? this.#options.streamTerms : undefined;
    for (;;) {
      const description = this.#descriptions.cut(tariff.description ?? name);
      const invoice = await seller.invoice(amountMsat, description, convertedAt);
      if (invoice === undefined) return undefined;
      await streamTerms?.ready;
      // The payment that begins a credit gives it its id (`CreditHolders`).
      const creditId = account?.id ?? invoice.paymentHash;
      const { headers, excess } = writeChallenges(
        { rootKey, name, tariff, stream: streamTerms?.latest },
        { ...invoice, creditId, amountMsat },
        request.header('accept-payment'),
      );
      if (!this.#descriptions.shorten(description, excess)) return { ...invoice, challenges: headers };
    }
  }

  /** All of a payment becomes credit. It is a whole number of satoshis, since many wallets send nothing else. */
  #amountFor(request: PaidRequest, tariff: Tariff, account: CreditAccount | undefined): Msat {
    const { creditMsat, maxCreditMsat } = this.#options;
    const missingMsat = tariff.entryMsat - (account?.freeMsat ?? 0n);
    const preferredMsat = preferredCreditMsat(request.header('prefer'));
    const wantedMsat =
      preferredMsat === undefined
        ? (tariff.creditMsat ?? creditMsat ?? tariff.usualCreditMsat)
        : minOf(preferredMsat, maxCreditMsat);
    return toMsat(toSatCeil(maxOf(maxOf(wantedMsat, missingMsat), 1n)));
  }
}

/** Reads the preference `credit-msat` (RFC 7240): how much credit the client wants to buy at once. */
function preferredCreditMsat(prefer: string | undefined): Msat | undefined {
  const digits = /(?:^|[,;\s])credit-msat\s*=\s*"?(\d{1,15})"?\s*(?:$|[,;])/i.exec(prefer ?? '')?.[1];
  return digits === undefined ? undefined : BigInt(digits);
}

const UNPAYABLE = "The server's node cannot receive the payment of this invoice at the moment.";

const tooMany = problemAnswer(
  429,
  { title: 'Too many requests', detail: 'You asked for prices too often without paying. Try again in a minute.' },
  { 'retry-after': '60' },
);

const unavailable = problemAnswer(
  503,
  {
    title: 'Payments are not possible now',
    detail: 'This server cannot take new payments at the moment. Credit that was paid before is still good.',
  },
  { 'retry-after': '10' },
);
