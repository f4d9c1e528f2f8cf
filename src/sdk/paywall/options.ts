import { resolve } from 'node:path';
import type { Msat } from '../../../protocols/units.ts';
import { pastedId, pastedWord } from '../../common/input/clean.ts';
import { createClient, type Client } from '../client/client.ts';
import type { ChallengeLimits } from './admission/challenge-rate.ts';
import { PaywallError } from './errors.ts';
import { amountOf } from './prices.ts';

export interface PaywallOptions {
  /**
   * The address of the node's API, such as `http://127.0.0.1:9737`, or the node that `openNode` returns. For a node with
   * standbys, it is the list of all their addresses.
   */
  readonly node: string | readonly string[] | (Client & { readonly dataDir: string });
  /**
   * A token that may make invoices, from `runnel token create --can invoice,refund`. Without `refund`, unspent credit
   * cannot be paid back. A variable that is not set is refused with a message. The node of `openNode` needs none.
   */
  readonly token?: string | undefined;
  /** The fingerprint of the node's key, if the node runs on another machine: `runnel getinfo` shows it. */
  readonly fingerprint?: string;
  /**
   * The folder that holds the credits. The default is `paywall` in the folder where the app is started. All processes of
   * an app share it.
   */
  readonly folder?: string;
  /**
   * The URL of a PostgreSQL database that holds the credits in place of a folder. Instances of an app on any number of
   * machines share it. A variable that is not set is refused with a message.
   */
  readonly store?: string | undefined;
  /** Names the shop in invoices and in the node's list of sales. The default is `paywall`. */
  readonly name?: string;
  /** What one payment buys. The default is the price of one request, and a minute or 64 KiB of a stream. */
  readonly creditMsat?: Msat;
  /** The most that a client may buy at once, if it asks for more. The default is 10,000 sat. */
  readonly maxCreditMsat?: Msat;
  /**
   * True if a proxy in front of the app ends TLS, or the number of proxies. The app then believes their headers
   * `X-Forwarded-For` and `X-Forwarded-Proto`. By default, plain HTTP is refused except from this machine.
   */
  readonly behindProxy?: boolean | number;
  /** How often clients may ask for prices without paying. */
  readonly challengesPerMinute?: Partial<ChallengeLimits>;
  /**
   * False if clients may open no stream channels: one-way channels for many small payments. By default they may, if the
   * node takes them.
   */
  readonly streams?: boolean;
  /** A stream whose payer has nothing left pauses for this time, and then ends. The default is 60 seconds. */
  readonly pauseSeconds?: number;
  /** Hears of what a developer should know, such as a node that does not answer. The default prints a warning. */
  readonly onProblem?: (error: PaywallError) => void;
}

/** Options as the paywall uses them: complete and checked. */
export interface CheckedOptions {
  readonly client: Client;
  /** Tells the node from others: the origin of its API, or its data folder. */
  readonly place: string;
  readonly folder: string;
  /** Undefined if the folder is used. */
  readonly store: string | undefined;
  readonly name: string;
  readonly creditMsat: Msat | undefined;
  readonly maxCreditMsat: Msat;
  readonly proxies: number;
  readonly challengesPerMinute: ChallengeLimits;
  readonly streams: boolean;
  readonly pauseMs: number;
  readonly onProblem: (error: PaywallError) => void;
}

const MAX_PAUSE_SECONDS = 86_400;
const DEFAULT_LIMITS: ChallengeLimits = { perClient: 60, inAll: 3_000 };

/** Checks the options, which may come from JavaScript or from variables that are not set. Throws `PaywallError`. */
export function checkOptions(options: PaywallOptions): CheckedOptions {
  const {
    name = 'paywall',
    behindProxy = false,
    challengesPerMinute,
    creditMsat,
    maxCreditMsat = 10_000_000n,
    pauseSeconds = 60,
    streams = true,
  } = options;
  // The name stands in headers and invoices. The separator of the challenges' parts is `|`.
  if (!/^[ -{}~]{1,64}$/.test(name)) {
    throw wrong('name', 'a text of 1 to 64 ASCII characters without "|", such as quotes', name);
  }
  const proxies = Number(behindProxy);
  if (!Number.isSafeInteger(proxies) || proxies < 0) {
    throw wrong('behindProxy', 'true, false or the number of proxies', behindProxy);
  }
  if (typeof pauseSeconds !== 'number' || !(pauseSeconds >= 0 && pauseSeconds <= MAX_PAUSE_SECONDS)) {
    throw wrong('pauseSeconds', `a number from 0 to ${MAX_PAUSE_SECONDS}`, pauseSeconds);
  }
  if (typeof streams !== 'boolean') throw wrong('streams', 'true or false', streams);
  // With a variable that is not set, each machine would silently keep credit of its own.
  const store = 'store' in options ? checkedStore(options.store) : undefined;
  if (store !== undefined && options.folder !== undefined) {
    throw wrong('folder', 'none beside `store` (`importFolder` moves a folder there)', options.folder);
  }
  return {
    store,
    ...checkedNode(options),
    folder: resolve(options.folder ?? 'paywall'),
    name,
    creditMsat: creditMsat === undefined ? undefined : amountOf('creditMsat', creditMsat),
    maxCreditMsat: amountOf('maxCreditMsat', maxCreditMsat),
    proxies,
    challengesPerMinute: { ...DEFAULT_LIMITS, ...challengesPerMinute },
    streams,
    pauseMs: pauseSeconds * 1_000,
    onProblem:
      options.onProblem ??
      ((error) => process.emitWarning(error.message, { type: 'PaywallWarning', code: error.code })),
  };
}

export function checkedNode({
  node,
  token,
  fingerprint,
}: Pick<PaywallOptions, 'node' | 'token' | 'fingerprint'>): Pick<CheckedOptions, 'client' | 'place'> {
  if (typeof node === 'object' && node !== null && 'dataDir' in node && typeof node.dataDir === 'string') {
    // Whoever names a token expects its limits to hold.
    if (token !== undefined) throw wrong('token', 'none for the node of `openNode`, which may do all', 'one');
    return { client: node, place: node.dataDir };
  }
  if (node instanceof Promise) throw wrong('node', 'the result of `await openNode(…)`', 'a promise');
  if (typeof node === 'object' && node !== null && 'url' in node)
    throw wrong('node', 'an address, so pass `url` and `token`, as in { node: shop.url, token: shop.token }', node);
  const urls = (Array.isArray(node) && node.length > 0 ? node : [node]).map(checkedUrl).sort();
  const login = { token: checkedToken(token), ...(fingerprint !== undefined && { fingerprint }) };
  const [url = ''] = urls;
  const client = urls.length === 1 ? createClient({ url, ...login }) : createClient({ urls, ...login });
  return { client, place: urls.map((each) => new URL(each).origin).join(' or ') };
}

/** Throws `PaywallError`, whose message never shows the text: it may hold a password. */
export function checkedStore(store: unknown): string {
  const text = typeof store === 'string' ? store.trim() : '';
  // An unescaped `/`, `?` or `#` in a password makes a host of the user's name, and leaves the `@` behind it.
  const isWhole = !/^[^/]*\/\/[^/?#@]*[/?#][^=]*@/.test(text);
  if (/^postgres(ql)?:\/\//i.test(text) && URL.canParse(text) && isWhole) return text;
  throw wrong(
    'store',
    'a URL such as postgres://user:password@host/database, with percent-encoding in the password',
    text === '' ? 'nothing' : 'something else',
  );
}

function checkedUrl(node: unknown): string {
  const text = typeof node === 'string' ? pastedWord(node) : '';
  if (/^https?:\/\/[^/]/i.test(text) && URL.canParse(text)) return text;
  throw wrong('node', "the address of the node's API, such as http://127.0.0.1:9737", node);
}

function checkedToken(token: unknown): string {
  const text = typeof token === 'string' ? pastedId(token) : '';
  if (/^[\da-f]{64}$/.test(text)) return text;
  // The message must not show a token that was cut or mistyped.
  throw wrong(
    'token',
    '64 hex digits from `runnel token create --can invoice,refund`',
    text === '' ? 'nothing' : `${text.length} characters`,
  );
}

const wrong = (name: string, expected: string, got: unknown): PaywallError =>
  new PaywallError(
    'paywall_option',
    `${name}: expected ${expected}; got ${String(got).replace('[object Object]', 'an object')}`,
  );
