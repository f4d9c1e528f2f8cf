/** What the measurements of gossip share: a chain with the plan's channels, and nodes with stores that know them. */
import { join } from 'node:path';
import { fromString } from 'uint8arrays';
import { decodeGossip, isGossip } from '../../../protocols/gossip/gossip-message.ts';
import { openDatabase } from '../../../src/adapters/sqlite/sqlite-database.ts';
import { CHAIN_HASHES } from '../../../src/bitcoin/chain/chain-hashes.ts';
import { systemClock } from '../../../src/common/runtime/clock.ts';
import type { Database } from '../../../src/common/storage/database.ts';
import { DATABASE_FILE } from '../../../src/daemon/data-files.ts';
import { ChainProcess } from '../../../src/devnet/cluster/chain-process.ts';
import type { NodeProcess } from '../../../src/devnet/cluster/node-process.ts';
import { ProcessGroup } from '../../../src/devnet/cluster/process.ts';
import { defaultGossipLimits } from '../../../src/lightning/gossip/limits.ts';
import { GossipStore } from '../../../src/lightning/gossip/store.ts';
import { ChannelGraph } from '../../../src/lightning/routing/graph/channel-graph.ts';
import { applyGraphChange } from '../../../src/lightning/routing/graph/graph-change.ts';
import { startNodeIn } from '../shared/start-node.ts';
import { announcementOf, nodeAnnouncementOf, someTimeBefore, updateOf, type ChannelPlan } from './signed-gossip.ts';

export const REGTEST = fromString(CHAIN_HASHES.regtest, 'base16');

/** Says how far it is, beside what is measured. */
export const note = (text: string): void => void process.stderr.write(`${text}\n`);

/** All that is told of a plan. */
export interface ToldGossip {
  readonly channels: readonly {
    readonly plan: ChannelPlan;
    readonly announcement: Uint8Array;
    readonly updates: readonly Uint8Array[];
  }[];
  readonly nodes: readonly Uint8Array[];
}

/**
 * Signs the plan's announcements, an update for each policy, and an announcement of each node, of some time in the last
 * ten days.
 */
export function tell(plans: readonly ChannelPlan[]): ToldGossip {
  const now = Math.floor(Date.now() / 1000);
  const channels = plans.map((plan, index) => ({
    plan,
    announcement: announcementOf(plan, REGTEST),
    updates: ([0, 1] as const).flatMap((direction) => {
      const policy = plan.policies[direction];
      return policy === undefined
        ? []
        : [updateOf(plan, direction, policy, REGTEST, { timestamp: someTimeBefore(now, 2 * index + direction) })];
    }),
  }));
  const nodes = [...new Set(plans.flatMap(({ ends }) => ends))].map((keys, index) =>
    nodeAnnouncementOf(keys, someTimeBefore(now, index)),
  );
  return { channels, nodes };
}

/** The database and the store of a node that does not run; nothing is loaded yet. */
export function openStore(dataDir: string): { readonly database: Database; readonly store: GossipStore } {
  const database = openDatabase({ path: join(dataDir, DATABASE_FILE) });
  const graph = new ChannelGraph();
  const store = new GossipStore({
    database,
    graph,
    apply: (change) => applyGraphChange(graph, change),
    clock: systemClock,
    knownFeatures: new Uint8Array(),
    limits: { ...defaultGossipLimits, saveDelayMs: 1e9 },
    onStorageError: (error) => {
      throw error;
    },
  });
  return { database, store };
}

/** Writes gossip into the store of a node that does not run, as if it had been accepted. */
export function fillStore(dataDir: string, { channels, nodes }: ToldGossip): void {
  const { database, store } = openStore(dataDir);
  const addedAt = Math.floor(Date.now() / 1000);
  for (const [index, { plan, announcement, updates }] of channels.entries()) {
    const fundingTxid = index.toString(16).padStart(64, '0');
    store.addChannel(decoded(announcement, 'channel_announcement'), {
      capacitySat: plan.capacitySat,
      fundingTxid,
      addedAt,
      spentHeight: undefined,
    });
    for (const update of updates) store.addUpdate(decoded(update, 'channel_update'));
  }
  for (const node of nodes) store.addNode(decoded(node, 'node_announcement'));
  store.stop();
  database.close();
}

/** A chain of its own and processes of nodes that end with this one. */
export class Bench {
  readonly group = new ProcessGroup((failed) => {
    process.stderr.write(`${failed.failure().message}\n`);
    process.exit(1);
  });
  readonly folder: string;
  #chain: ChainProcess | undefined;

  constructor(folder: string) {
    this.folder = folder;
  }

  get chain(): ChainProcess {
    if (this.#chain === undefined) throw new TypeError('the chain has not been started');
    return this.#chain;
  }

  async startChain(): Promise<ChainProcess> {
    const folder = join(this.folder, 'chain');
    this.#chain = await ChainProcess.start(this.group, {
      kind: 'embedded',
      folder,
      logPath: join(this.folder, 'chain.log'),
    });
    return this.#chain;
  }

  dataDir(name: string): string {
    return join(this.folder, name);
  }

  startNode(name: string, flags: readonly string[] = []): Promise<NodeProcess> {
    return startNodeIn(this.group, this.folder, { name, chain: this.chain, flags: ['--log-level', 'warn', ...flags] });
  }
}

/** The metrics of a node by their name with labels. */
export async function metricsOf(node: NodeProcess): Promise<ReadonlyMap<string, number>> {
  const { url, token } = node.api;
  const response = await fetch(`${url}/metrics`, { headers: { authorization: `Bearer ${token}` } });
  const lines = (await response.text()).split('\n').filter((line) => line !== '' && !line.startsWith('#'));
  return new Map(
    lines.map((line) => [line.slice(0, line.lastIndexOf(' ')), Number(line.slice(line.lastIndexOf(' ') + 1))]),
  );
}

function decoded<N extends 'channel_announcement' | 'channel_update' | 'node_announcement'>(raw: Uint8Array, name: N) {
  const gossip = decodeGossip(raw);
  if (!isGossip(gossip, name)) throw new TypeError(`expected a ${name}, got ${gossip.message.type}`);
  return gossip;
}
