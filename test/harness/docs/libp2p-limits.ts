/** Writes the page of inherited limits. The names and values are read from the installed packages. */
import { readFileSync } from 'node:fs';
import { runInNewContext } from 'node:vm';

/** A package, its files that define limits, and Runnel's notes by a pattern for `<file> <name>`. */
type Source = readonly [name: string, files: string, notes: Readonly<Record<string, string>>];

const SOURCES: readonly Source[] = [
  [
    'libp2p',
    'connection-manager/constants connection-manager/constants.defaults connection-monitor registrar address-manager/index',
    {
      'MAX_CONNECTIONS|INBOUND_CONNECTION_THRESHOLD|MAX_INCOMING':
        'No limit, since they would refuse channel peers. The `connections` settings apply.',
      'PARALLEL_DIALS|DIAL_QUEUE': 'No limit, so that no channel peer waits behind the DHT.',
      DIAL_TIMEOUT: '30 s, or 90 s with Tor.',
      UPGRADE_TIMEOUT: '15 s, or 30 s with Tor.',
      RECONNECTS: 'Unused. The peer statechart reconnects.',
      PING_INTERVAL: 'Off, since it pings all peers at once. Each connection has its own timer of 30 s.',
      'address-manager': 'Unused. Observed addresses are never announced.',
    },
  ],
  [
    '@libp2p/peer-store',
    'constants',
    {
      _AGE: 'Disabled, since they also expire connected peers. Runnel keeps at most 2,000 records of peers that are neither connected nor DHT contacts, for 3 hours each.',
    },
  ],
  [
    '@libp2p/kad-dht',
    'constants kad-dht rpc/index routing-table/index routing-table/closest-peers routing-table/refresh',
    {
      'PROVIDE|RECORD_COUNT|DATASTORE': 'Unused. No records are stored.',
      'QUERY_SELF_(INTERVAL|TIMEOUT)|TABLE_REFRESH|COMMON_PREFIX':
        'Replaced by two lookups an hour, of at most 60 s each, which also drop dead contacts.',
      DEFAULT_QUERY: '5 s for finding a peer.',
      UPDATE_MAX_QUEUE: '128, since each new connection searches the whole queue.',
      'closest-peers': 'Off, since it would redial peers forever.',
      'KBUCKET| PREFIX_LENGTH': 'Unchanged. The routing table holds at most 1,280 contacts.',
    },
  ],
  [
    '@libp2p/gossipsub',
    'constants message/decodeRpc score/peer-score-params score/peer-score-thresholds',
    {
      GossipFactor: 'IHAVE messages go to at most 16 peers. With over 64 peers, flood publishing is off.',
      'SeenTTL|TimeCache': 'Also limited to 50,000 messages.',
      'History(Length|Gossip)': 'Unchanged. After these heartbeats, only a sync recovers a missed message.',
      retainScore: '60 s, since disconnected peers still count towards the IP colocation penalty.',
      ColocationFactorThreshold: '64, and no limit for private addresses.',
      behaviourPenaltyThreshold: '6.',
      'timeInMeshCap|firstMessageDeliveriesCap': '100.',
      timeInMeshQuantum: '1 s.',
      meshMessageDeliveries: 'Unused, since a quiet topic is not the fault of a peer.',
    },
  ],
  [
    '@libp2p/circuit-relay-v2',
    'constants transport/index transport/reservation-store',
    {
      STORE_SIZE: '`relay.max_reservations`.',
      RESERVATION_TTL: '1 hour.',
      REFRESH_: 'A reservation is renewed every 30 s.',
      '(DURATION|DATA)_LIMIT': 'No limit, since they would interrupt channels.',
      HOP_TIMEOUT: '15 s.',
      COMPLETION: '10 s.',
      MAX_CONNECTIONS: '`relay.max_circuits_per_peer`.',
      'CONCURRENCY|QUEUE|ADVERT|DISCOVERY': 'Unused. Runnel chooses its relays itself.',
    },
  ],
  ['@libp2p/identify', 'consts utils', { DEBOUNCE: '10 ms.' }],
  ['@libp2p/ping', 'constants', { STREAMS: '8.' }],
  [
    '@libp2p/yamux',
    'constants config',
    { MAX_STREAM_WINDOW: '1 MiB.', 'boundStreams|EarlyStreams': '256.', keepAlive: "Replaced by Runnel's pings." },
  ],
  ['@libp2p/tcp', 'constants', { SOCKET: 'Unchanged. Pings keep an idle socket open.' }],
  ['@libp2p/websockets', 'constants websocket-to-conn', { MAX_BUFFERED: '256 KiB.' }],
  [
    '@libp2p/utils',
    'adaptive-timeout stream-utils length-prefixed-decoder',
    { adaptive: 'Unchanged. They limit each DHT request.' },
  ],
  ['@libp2p/multistream-select', 'constants', {}],
  ['@chainsafe/libp2p-noise', 'constants nonce', { MAX_NONCE: 'Unchanged. A connection ends after this many frames.' }],
];

const UNITS = { second: 1_000, minute: 60_000, hour: 3_600_000, ONE_MINUTE: 60_000 };
/** A constant, a field of an object of defaults, or the default of an option. */
const DEFINITION = /^(?:(?:export )?const (\w+) =| {4}(?: {4})?(\w+):| +this\.(\w+) = init\.\w+ \?\?) ([^;,\n/]+)/gm;
const ARITHMETIC = /^(?:0xf+|[-\d_.*<() ]|BigInt|second|minute|hour|ONE_MINUTE)+$/;
const NOT_A_LIMIT = /^(second|minute|hour|ONE_MINUTE|MIN_NONCE|PING_LENGTH)$|TAG_|CODE|METRIC|Weight$|Decay$/;

const read = (path: string): string => readFileSync(new URL(`../../../node_modules/${path}`, import.meta.url), 'utf8');

function section([name, files, notes]: Source): string {
  const rows = new Map([...Object.values(notes), 'Unchanged.'].map((note) => [note, new Set<string>()]));
  for (const file of files.split(' ')) {
    for (const [, constant, field, option, value = ''] of read(`${name}/dist/src/${file}.js`).matchAll(DEFINITION)) {
      const key = constant ?? field ?? option ?? '';
      if (NOT_A_LIMIT.test(key) || !ARITHMETIC.test(value)) continue;
      const note = Object.entries(notes).find(([pattern]) => new RegExp(pattern).test(`${file} ${key}`))?.[1];
      const number = Number(runInNewContext(value, { ...UNITS }));
      rows.get(note ?? 'Unchanged.')?.add(`\`${key}\` ${number.toLocaleString('en-US')}`);
    }
  }
  const outdated = Object.values(notes).find((note) => rows.get(note)?.size === 0);
  if (outdated !== undefined) throw new Error(`${name} no longer has the limit with this note: ${outdated}`);
  const { version } = JSON.parse(read(`${name}/package.json`)) as { version: string };
  const lines = [...rows].flatMap(([note, all]) => (all.size > 0 ? `| ${[...all].join('<br>')} | ${note} |` : []));
  return `## ${name} ${version}\n\n| default | in Runnel |\n|---|---|\n${lines.join('\n')}\n`;
}

export const libp2pLimitsDocument = (): string => `# Limits inherited from libp2p

This page is generated from the installed packages' source. It lists their timers, expiries, caches and caps. Times are in
milliseconds, and sizes in bytes. [The mesh protocol](mesh-protocol.md#limits) has Runnel's own limits.

${SOURCES.map(section).join('\n')}`;
