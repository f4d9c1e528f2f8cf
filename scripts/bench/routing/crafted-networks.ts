/** Networks that a dishonest node could announce to make route searches slow. Each leads from `entry` to `exit`. */
import type { NodeId } from '../../../protocols/units.ts';
import type { EdgePolicy } from '../../../src/lightning/routing/graph/channel.ts';
import type { RouteRequest } from '../../../src/lightning/routing/route-request.ts';
import type { GraphRow } from './graph-rows.ts';

/** The networks are crafted for payments of this amount, with these limits. */
export const TERMS = { amountMsat: 100_000_000n, maxFeeMsat: 1_050_000n, blockHeight: 900_000, finalCltvDelta: 18 };

const CAPACITY_MSAT = 1_000_000_000_000n;
const FREE: EdgePolicy = {
  timestamp: 1,
  disabled: false,
  cltvExpiryDelta: 1,
  htlcMinimumMsat: 0n,
  htlcMaximumMsat: CAPACITY_MSAT,
  feeBaseMsat: 0,
  feeProportionalMillionths: 0,
};

/** A name is a node id already, or a short word. */
export const idOf = (name: string): NodeId =>
  name.length === 66 ? name : `03${Buffer.from(name).toString('hex').padEnd(64, '0')}`;

/** `inboundMsat` is what the node `to` charges for forwards that arrive over the channel. */
type Terms = Partial<EdgePolicy> & { readonly inboundMsat?: number; readonly isOneWay?: boolean };
type Connect = (from: string, to: string, terms?: Terms) => void;

/** Returns the channels that `build` connects. */
export function rowsOf(build: (connect: Connect) => void): GraphRow[] {
  const rows: GraphRow[] = [];
  build((from, to, { inboundMsat, isOneWay = false, ...terms } = {}) => {
    const [a, b] = [idOf(from), idOf(to)];
    const there = { ...FREE, ...terms };
    const inbound = inboundMsat !== undefined && { inboundFee: { baseMsat: inboundMsat, proportionalMillionths: 0 } };
    const back = { ...FREE, disabled: isOneWay, ...inbound };
    const shortChannelId = (1n << 62n) + BigInt(rows.length);
    const ends = a < b ? { nodeId1: a, nodeId2: b } : { nodeId1: b, nodeId2: a };
    const channel = { shortChannelId, ...ends, capacityMsat: CAPACITY_MSAT, usable: true };
    rows.push({ channel, policies: a < b ? [there, back] : [back, there] });
  });
  return rows;
}

export interface CraftedNetwork {
  /** Connects about `4 * size` channels. */
  readonly build: (connect: Connect, size: number) => void;
  /** What the invoice of `exit` adds to a request. */
  readonly invoice?: Partial<RouteRequest>;
}

const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index);

/** Joins `entry` and `exit` by `depth` stages. */
function inStages(depth: number, stage: (from: string, to: string, index: number) => void): void {
  const nameAt = (index: number): string => (index === 0 ? 'entry' : index === depth ? 'exit' : `stage${index}`);
  for (const index of upTo(depth)) stage(nameAt(index), nameAt(index + 1), index);
}

/** Each discount makes up for the fee before it, so no way into the hub beats another. */
function discountingHub(connect: Connect, from: string, to: string, name: string, size: number): void {
  for (const each of upTo(size)) {
    connect(from, `${name}in${each}`);
    connect(`${name}in${each}`, name, { feeBaseMsat: each, inboundMsat: -2 * each - 2 });
    connect(name, `${name}out${each}`, { feeBaseMsat: 2 * (size - each) });
    connect(`${name}out${each}`, to, { feeBaseMsat: each });
  }
}

/** A lower fee always comes with a longer time lock, and the cheapest paths break the CLTV limit. */
function feesAgainstLocks(connect: Connect, size: number): void {
  inStages(8, (from, to, stage) => {
    for (const each of upTo(size / 2)) {
      const blocks = 1 + ((each * (7 + stage)) % 1_000);
      connect(from, to, { cltvExpiryDelta: blocks, feeBaseMsat: 100 * (1_000 - blocks) + (each % 7) });
    }
  });
}

export const CRAFTED_NETWORKS: Readonly<Record<string, CraftedNetwork>> = {
  'a hub with discounts': { build: (connect, size) => discountingHub(connect, 'entry', 'exit', 'hub', size) },
  'many hubs with discounts': {
    build: (connect, size) =>
      inStages(2, (from, to, stage) => {
        for (const hub of upTo(size / 20)) discountingHub(connect, from, to, `hub${stage}-${hub}`, 10);
      }),
  },
  'parallel channels with inbound fees': {
    build: (connect, size) =>
      inStages(4, (from, to) => {
        for (const each of upTo(size)) connect(from, to, { feeBaseMsat: size - each, inboundMsat: -1 - each });
      }),
  },
  'loops that earn discounts': {
    build: (connect, size) =>
      inStages(10, (from, to, stage) => {
        connect(from, to, { feeBaseMsat: 50_000 });
        for (const each of upTo(size / 5)) {
          connect(from, `loop${stage}-${each}`, { feeBaseMsat: each });
          connect(`loop${stage}-${each}`, from, { inboundMsat: -40_000 - 2 * each });
        }
      }),
  },
  'fees against time locks': { build: feesAgainstLocks },
  'fees against hops': {
    build: (connect, size) =>
      inStages(40, (from, to, stage) => {
        connect(from, to);
        for (const each of upTo(size / 10)) {
          const ahead = stage + 2 + (each % 5);
          const terms = { feeBaseMsat: 5_000 * (ahead - stage) + each, cltvExpiryDelta: 1 + size / 10 - each };
          connect(from, ahead < 40 ? `stage${ahead}` : 'exit', terms);
        }
      }),
  },
  'a long chain': {
    build: (connect, size) => inStages(4 * size, (from, to) => connect(from, to, { cltvExpiryDelta: 0 })),
  },
  'HTLC minimums': {
    build: (connect, size) =>
      inStages(8, (from, to) => {
        for (const each of upTo(size / 2))
          connect(from, to, { htlcMinimumMsat: TERMS.amountMsat + BigInt(each), cltvExpiryDelta: 1 + size / 2 - each });
      }),
  },
  'no room for fees': {
    build: (connect, size) => {
      for (const each of upTo(size)) connect('entry', 'tight', { htlcMaximumMsat: TERMS.amountMsat + BigInt(each) });
      for (const each of upTo(size)) {
        connect('tight', `behind${each}`, { feeBaseMsat: size + each, cltvExpiryDelta: 1 + size - each });
        connect(`behind${each}`, 'exit');
        connect(`behind${each}`, `behind${(each + 1) % size}`);
      }
    },
  },
  'tiny HTLC maximums': {
    build: (connect, size) =>
      inStages(2, (from, to, stage) => {
        for (const each of upTo(size)) {
          connect(from, `tiny${stage}-${each}`, { htlcMaximumMsat: TERMS.amountMsat / 12n + 5n });
          connect(`tiny${stage}-${each}`, to, { feeBaseMsat: 10 + each });
        }
      }),
  },
  '400 route hints': {
    build: feesAgainstLocks,
    invoice: {
      payee: idOf('private'),
      routeHints: upTo(400).map((each) => [
        {
          nodeId: idOf('exit'),
          shortChannelId: BigInt(1 + each),
          feeBaseMsat: 100 * (400 - each),
          feeProportionalMillionths: 0,
          cltvExpiryDelta: 1_600 + each,
        },
      ]),
    },
  },
  '20 blinded paths behind surcharges': {
    build: (connect, size) =>
      inStages(30, (from, to) => {
        for (const each of upTo(to === 'exit' ? 3 * size : size / 40))
          connect(from, to, { feeBaseMsat: each, ...(to === 'exit' && each > 0 && { inboundMsat: each }) });
      }),
    invoice: {
      blindedPaths: upTo(20).map((index) => ({
        index,
        introduction: idOf('exit'),
        pathKey: new Uint8Array(33),
        hops: [{ blindedNodeId: new Uint8Array(33), encryptedData: new Uint8Array(50) }],
        isEntered: false,
        policy: { ...FREE, htlcMaximumMsat: TERMS.amountMsat - 1n },
        onionBytes: 200 + 10 * index,
      })),
    },
  },
};
