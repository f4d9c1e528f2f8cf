import type { Msat } from '../../../protocols/units.ts';
import type { ReceivedAmounts } from '../../common/paid-amount.ts';
import { Account } from './account.ts';
import { CreditFetch } from './credit-fetch.ts';
import { hostOf } from './hosts.ts';
import { refundedBy, type Refunded } from './refund.ts';
import type { Limits, Terms } from './terms.ts';
import { UsageReports } from './usage-reports.ts';

/** What is left at a host. */
export interface HostCredit {
  readonly host: string;
  readonly leftMsat: Msat;
}

/** Pays by credit, which a node buys with Lightning payments. It keeps an account for each server. */
export class CreditPayer {
  readonly #terms: Terms;
  readonly #reports: UsageReports;
  readonly #accounts = new Map<string, Account>();
  /** Reaches the tools that were paid for, by their address, which does not answer plain HTTP. */
  readonly #tools = new Map<string, typeof globalThis.fetch>();

  constructor(terms: Terms) {
    this.#terms = terms;
    this.#reports = new UsageReports(terms.node);
  }

  /** Returns what pays for requests within these limits. The accounts are the same for all. */
  within(limits: Limits): CreditFetch {
    return new CreditFetch({ ...this.#terms, ...limits }, (origin) => this.#accountOf(origin));
  }

  /** Notes how a tool is reached, so that what is left of its payment can be paid back. */
  noteTool(url: string, fetch: typeof globalThis.fetch): void {
    this.#tools.set(url, fetch);
  }

  /** Resolves once the node knows what is left of each credit. */
  async settled(): Promise<void> {
    await Promise.all([...this.#accounts.values()].map((account) => account.idle()));
    await this.#reports.flush();
  }

  async credits(): Promise<readonly HostCredit[]> {
    await this.settled();
    const { sums = [] } = await this.#terms.node.purchases({ by: 'host', unspent: true });
    return sums.map(({ host = '', leftMsat }) => ({ host, leftMsat }));
  }

  /** Has a host pay back what is left there, and resolves with what came back. */
  async refund(place: string): Promise<Refunded> {
    const host = hostOf(place);
    await this.settled();
    const { purchases: unspent } = await this.#terms.node.purchases({ host, unspent: true });
    const paid: ReceivedAmounts[] = [];
    for (const origin of new Set(unspent.map(({ url }) => new URL(url).origin))) {
      paid.push(...(await this.#accountOf(origin).refund()));
    }
    await this.#reports.flush();
    return refundedBy(paid);
  }

  #accountOf(origin: string): Account {
    const known = this.#accounts.get(origin);
    if (known !== undefined) return known;
    const { fetch } = this.#terms;
    const terms: Terms = {
      ...this.#terms,
      fetch: (address, init) => (this.#tools.get(String(address)) ?? fetch)(address, init),
    };
    const account = new Account(origin, terms, this.#reports);
    this.#accounts.set(origin, account);
    return account;
  }
}
