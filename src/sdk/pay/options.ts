import type { Msat, Sat } from '../../../protocols/units.ts';
import type { PayerNode } from './node.ts';

/** What may be spent. Each amount is given in sat or in msat. */
export interface Budget {
  /**
   * The most that one request may cost: 10 sat by default. For a stream that costs by the second or byte, this is the
   * most that the whole stream may cost. Invoices are for whole satoshis, so 250 msat allow an invoice for 1 sat.
   */
  readonly perRequestMsat?: Msat;
  readonly perRequestSat?: Sat;
  /**
   * The most that is paid in any 24 hours, by credit and through stream channels together, fees included: 1,000 sat by
   * default. The node keeps count, for its token. A purse without a node has no default, and the program keeps count.
   */
  readonly perDayMsat?: Msat;
  readonly perDaySat?: Sat;
  /** The same for each host. By default a host may take the whole budget of a day. */
  readonly perHostDayMsat?: Msat;
  readonly perHostDaySat?: Sat;
  /** The most that one payment may cost in routing fees. The default is that of `pay`: 1 %, and at least 5 sat. */
  readonly maxFeeMsat?: Msat;
  readonly maxFeeSat?: Sat;
  /**
   * The hosts that are paid: `api.example`, or `*.example` for all names below `example`. A port may follow, as in
   * `localhost:8080`. By default every host is paid that asks for it.
   */
  readonly hosts?: readonly string[];
}

export interface PayerOptions {
  /**
   * The address of the node's API, such as `http://127.0.0.1:9737`. For a node on another machine, Node.js also takes
   * the client that `createClient` of `runnel/client` makes, which knows the node by its fingerprint. The node that
   * `openNode` of `runnel/node` returns is such a client too.
   */
  readonly node?: string | PayerNode;
  /** A token that may pay, from `runnel token create --can pay --budget-sat <sat>`. A client has its own. */
  readonly token?: string | undefined;
  /**
   * Pays one server from a stream channel, without a node: the text from `runnel stream purse`. The channel has no more
   * than its capacity, and the node that made the purse gets back what is left. Two programs must not use it at the same
   * time. With a node too, that pays other servers, and this one when the channel cannot.
   */
  readonly purse?: string | undefined;
  readonly budget?: Budget;
  /**
   * What one payment buys at a server that keeps credit, so that many requests need one payment. The server holds the
   * rest until it is spent or refunded. By default the server chooses, within the budget of a request.
   */
  readonly creditMsat?: Msat;
  readonly creditSat?: Sat;
  /**
   * Lets the node open a stream channel of this size to a server that takes them, so that payments there need no credit.
   * Its transactions cost some 700 sat at 2 sat/vB. So the payer opens one once the node has paid the server 10,000 sat,
   * and pays by credit until the channel is confirmed. Servers take no channels below 20,000 sat, unless they say so.
   * The fees count against the budget of a day, and so does each payment through the channel. Without this option, the
   * payer uses only channels that are there.
   */
  readonly streamSat?: Sat;
  /** Seconds for which a payment is waited for, and a server that is asked about its credit: 60 by default. */
  readonly timeoutSeconds?: number;
  /** The longest body that is kept in memory, if it can be read only once: 8 MiB by default. */
  readonly maxBodyBytes?: number;
  /** The function that sends the requests to servers. The default is the platform's. */
  readonly fetch?: typeof globalThis.fetch;
}
