/** Reads and writes the part of the page's address after the `#`: `#/[@node/]view[/id][/at/entry][?query]`. */

/** The core's views, and those of features to which lessons or other pages link. */
export const views = [
  'overview',
  'mesh',
  'lessons',
  'channels',
  'channel',
  'liquidity',
  'payments',
  'payment',
  'sequence',
  'search',
  'invoices',
  'offers',
  'wallet',
  'backup',
  'income',
  'tokens',
  'webhooks',
  'trade',
  'streams',
  'charts',
  'chart',
] as const;
export type View = (typeof views)[number];

export interface Route {
  readonly view: View;
  /** The node that the page shows, in a cluster. */
  readonly node?: string;
  /** The id of the channel or payment, or the name of the chart. */
  readonly id?: string;
  /** The journal entry after which a channel is shown. */
  readonly at?: number;
  /** The selection on the page. */
  readonly query?: Readonly<Record<string, string>>;
}

/** An address can name one of these parts of a channel's page as `?part=`, and the page then scrolls to it. */
export type ChannelPart = 'balances' | 'htlcs' | 'commitments' | 'chain';

/** Returns the id of a part's element. */
export const partId = (part: ChannelPart): string => `part-${part}`;

/** These views show a single thing, which the address must name. */
const NAMED: ReadonlySet<View> = new Set(['channel', 'payment', 'sequence', 'chart']);

/** Returns the route of an address, or undefined if its view is not among `known` or takes no such address. */
export function parseRoute(hash: string, known: readonly string[] = views): Route | undefined {
  const [path = '', search = ''] = splitOnce(hash.replace(/^#?\/?/, ''), '?');
  const parts = path
    .split('/')
    .filter((part) => part !== '')
    .map(decode);
  const node = parts[0]?.startsWith('@') === true ? parts.shift()?.slice(1) : undefined;
  const [view = 'overview', id, at, sequence] = parts;
  if (!known.includes(view)) return undefined;
  if (NAMED.has(view as View) !== (id !== undefined) || parts.length === 3 || parts.length > 4) return undefined;
  if (at !== undefined && (view !== 'channel' || at !== 'at' || !/^[0-9]{1,9}$/.test(sequence ?? ''))) return undefined;
  const query = Object.fromEntries(new URLSearchParams(search));
  return {
    view: view as View,
    ...(node !== undefined && { node }),
    ...(id !== undefined && { id }),
    ...(sequence !== undefined && { at: Number(sequence) }),
    ...(Object.keys(query).length > 0 && { query }),
  };
}

export function formatRoute({ view, node, id, at, query = {} }: Route): string {
  const parts = [
    node === undefined ? undefined : `@${node}`,
    view,
    id,
    at === undefined ? undefined : 'at',
    at?.toString(),
  ];
  const path = parts
    .filter((part) => part !== undefined)
    .map(encode)
    .join('/');
  const search = new URLSearchParams(query).toString();
  return `#/${path}${search === '' ? '' : `?${search}`}`;
}

const encode = (part: string): string => encodeURIComponent(part).replace(/^%40/, '@').replaceAll('%3A', ':');

function decode(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

function splitOnce(text: string, separator: string): [string, string] {
  const at = text.indexOf(separator);
  return at < 0 ? [text, ''] : [text.slice(0, at), text.slice(at + 1)];
}
