/** `runnel proxy` puts prices on a server in any language. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { join, resolve } from 'node:path';
import { Option } from 'commander';
import { fromHostPort, toHostPort, type NodeAddress } from '../../../protocols/gossip/node-address.ts';
import { listenAt, listenProblem } from '../../adapters/tcp/listen.ts';
import { readAmountMsat, type OnAmbiguity } from '../../common/input/amounts.ts';
import { pastedWord } from '../../common/input/clean.ts';
import { InputError } from '../../common/input/errors.ts';
import { harmless, json } from '../../common/text.ts';
import type { PriceTable } from '../../sdk/paywall/proxy/price-table.ts';
import { exitStatus, NotDoneError, UsageError } from '../exit.ts';
import { endSignal } from '../signals.ts';
import type { LocalVerb } from './local-verbs.ts';
import { storeOption } from './paywall-import.ts';

const example = 'runnel proxy --to http://127.0.0.1:3000 --price 250msat';
const THIS_MACHINE = /^(localhost|127(\.\d+){3}|\[?::1\]?)$/;

interface Options {
  readonly to?: string;
  readonly price?: string;
  readonly prices?: string;
  readonly listen: string;
  readonly behindProxy?: true | string;
  readonly credit?: string;
  readonly name: string;
  readonly folder?: string;
  readonly store?: string;
}

export const proxyVerb: LocalVerb = {
  words: 'proxy',
  summary: 'Charge for the requests to a server in any language',
  description:
    'The proxy asks clients to pay, and passes on the requests that are paid for. A response with status 400 or higher ' +
    'costs nothing. A price is 2sat, 250msat, 0.10usd, "up to 5sat", 1sat/second, 1msat/byte or free. ' +
    'The file of prices has a ' +
    'line for each route, such as "GET /quote/*: 250 msat". The proxy runs until Ctrl-C.',
  example,
  args: [],
  options: [
    new Option('--to <url>', 'Upstream server, which clients must not be able to reach directly'),
    new Option('--price <price>', 'Default price, for routes that --prices does not list'),
    new Option('--prices <file>', 'File with prices by route, as YAML or JSON'),
    new Option('--listen <host:port>', 'Where the proxy listens').default('127.0.0.1:8402'),
    new Option('--behind-proxy [count]', 'A reverse proxy terminates TLS, and its X-Forwarded-For names the client'),
    new Option('--credit <sat>', 'Credit that one payment buys, if the client does not choose (default: one request)'),
    new Option('--name <name>', 'Name of the shop in invoices and sales').default('proxy'),
    new Option('--folder <path>', "Folder for the clients' credit (default: proxy in the data folder)"),
    storeOption("URL of a PostgreSQL database for the clients' credit, which several proxies share"),
  ],
  async run({ options, json: asJson, dataDir, findNode, surroundings: { out, err }, confirm }) {
    const given = options as unknown as Options;
    const listen = listenAddressOf(given.listen);
    const to = upstreamOf(given.to, listen);
    const proxies = proxiesOf(given.behindProxy);
    const warnings: string[] = [];
    const onAmbiguity: OnAmbiguity = ({ message }) => warnings.push(message);
    const table = await tableOf(given, onAmbiguity);
    const { credit, name, store } = given;
    if (store !== undefined && given.folder !== undefined) {
      throw new UsageError('expected --folder or --store, got both: `runnel paywall import` moves a folder', example);
    }
    const creditMsat =
      credit === undefined
        ? undefined
        : flagged('--credit', () => readAmountMsat(credit, { unit: 'sat', isWholeSat: false }, onAmbiguity));
    await confirm(warnings);
    const [{ paywall }, { PaidProxy }, { priceText }, { createClient }, { placeOf }] = await Promise.all([
      import('../../sdk/paywall/paywall.ts'),
      import('../../sdk/paywall/proxy/proxy.ts'),
      import('../../sdk/paywall/proxy/price-text.ts'),
      import('../../sdk/client/client.ts'),
      import('../../sdk/paywall/postgres/connection.ts'),
    ]);
    const node = await findNode();
    const { all, token } = await createClient(node).showtoken({});
    if (!all && token?.can.includes('invoice') !== true) {
      const hint = 'make one with `runnel token create --can invoice,refund`';
      throw new NotDoneError(
        exitStatus.unauthorized,
        'forbidden',
        'the token has no permission to create invoices',
        hint,
      );
    }
    const warn = (message: string): void => err(`runnel: ${harmless(message)}\n`);
    const folder = resolve(given.folder ?? join(dataDir, 'proxy'));
    let isReady = false;
    const pay = paywall({
      node: node.url,
      token: node.token,
      ...(node.fingerprint !== undefined && { fingerprint: node.fingerprint }),
      ...(creditMsat !== undefined && { creditMsat }),
      ...(store === undefined ? { folder } : { store }),
      name,
      behindProxy: proxies,
      // A store that fails at the start ends the command, which says why.
      onProblem: ({ code, message }) => void ((isReady || code !== 'paywall_store') && warn(message)),
    });
    try {
      await pay.ready();
      isReady = true;
      const proxy = new PaidProxy({ pay, to, table, proxies, onProblem: warn });
      await listenAt(proxy.server, listen).catch((error: unknown) => {
        const { reason } = listenProblem(error);
        const hint = 'name another address or port with --listen';
        throw new NotDoneError(exitStatus.failed, 'cannot_listen', `the proxy cannot listen: ${reason}`, hint);
      });
      const end = endSignal({
        onReload: () => warn('the prices are read at the start only: start the proxy again to change them'),
        onImpatience: () => process.exit(exitStatus.failed),
      });
      const url = `http://${toHostPort({ ...listen, port: (proxy.server.address() as AddressInfo).port })}`;
      const prices = table.rules.map(({ method, path, price }) => ({
        route: method === undefined ? path : `${method} ${path}`,
        price: priceText(price, { isForJson: asJson }),
      }));
      const place = store === undefined ? folder : placeOf(store);
      const kept = store === undefined ? { folder } : { store: place };
      out(`${asJson ? json({ url, to: to.origin, ...kept, prices }) : startText(url, to, place, prices)}\n`);
      if (proxies === 0 && !THIS_MACHINE.test(listen.host)) {
        warn('other machines can pay only over TLS: terminate it in a reverse proxy, and add --behind-proxy');
      }
      await once(end, 'abort');
      await proxy.stop();
    } finally {
      await pay.close();
    }
  },
};

function startText(url: string, to: URL, place: string, prices: readonly { route: string; price: string }[]): string {
  const width = Math.max(...prices.map(({ route }) => route.length));
  return [
    `Selling ${to.origin} at ${url}`,
    ...prices.map(({ route, price }) => `  ${route.padEnd(width)}  ${price}`),
    `The clients' credit is kept in ${place}. Ctrl-C ends the proxy.`,
  ]
    .map(harmless)
    .join('\n');
}

function listenAddressOf(text: string): NodeAddress {
  const word = pastedWord(text);
  const address = fromHostPort(word.replace(/^:?(?=\d+$)/, '127.0.0.1:'));
  if (address !== undefined) return address;
  throw new UsageError(`--listen: expected a port, or host:port such as 0.0.0.0:8402, got ${text}`, example);
}

function upstreamOf(text: string | undefined, listen: NodeAddress): URL {
  const word = pastedWord(text ?? '').replace(/^:?(?=\d+$)/, '127.0.0.1:');
  const whole = word.includes('://') ? word : `http://${word}`;
  const url = URL.canParse(whole) ? new URL(whole) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol) || url.href !== `${url.origin}/`) {
    // What was given may hold a password.
    const got = text === undefined ? 'none' : 'something else';
    throw new UsageError(`--to: expected the server's address without a path or a password, got ${got}`, example);
  }
  const isHere = THIS_MACHINE.test(url.hostname) && (THIS_MACHINE.test(listen.host) || /^[0.:]+$/.test(listen.host));
  if (isHere && Number(url.port || 80) === listen.port) {
    throw new UsageError('--to names the port of the proxy itself: choose another one with --listen', example);
  }
  return url;
}

function proxiesOf(given: Options['behindProxy']): number {
  if (typeof given !== 'string') return given === true ? 1 : 0;
  if (/^\d$/.test(given)) return Number(given);
  throw new UsageError(`--behind-proxy: expected nothing or the number of proxies, got ${given}`, example);
}

/** No route is free by an oversight: the flag or the file must say what all others cost. */
async function tableOf({ price, prices }: Options, onAmbiguity: OnAmbiguity): Promise<PriceTable> {
  const [{ isForAll, PriceTable, readRules, ruleOf }, { readPrice }] = await Promise.all([
    import('../../sdk/paywall/proxy/price-table.ts'),
    import('../../sdk/paywall/proxy/price-text.ts'),
  ]);
  const rules = prices === undefined ? [] : await readRules(prices, onAmbiguity);
  if (rules.some(isForAll)) {
    if (price === undefined) return new PriceTable(rules);
    throw new UsageError(`both --price and the line /* of ${prices} price all other routes: remove one`, example);
  }
  if (price !== undefined)
    return new PriceTable([
      ...rules,
      ruleOf(
        '/*',
        flagged('--price', () => readPrice(price, onAmbiguity)),
      ),
    ]);
  if (prices === undefined) throw new UsageError('expected --price or --prices, got neither', example);
  throw new UsageError(
    `${prices} does not say what other routes cost: add --price, or a line such as "/*: free"`,
    example,
  );
}

/** Reads a flag's value, and names the flag if it is wrong. */
function flagged<T>(flag: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof InputError ? new UsageError(`${flag}: ${error.message}`, example) : error;
  }
}
