/** Runs the measured node, with its database on disk, among simulated peers. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { deserialize, serialize } from 'node:v8';
import { imageOf, type DatabaseImage } from '../../../src/adapters/sqlite/database-image.ts';
import { openDatabase } from '../../../src/adapters/sqlite/sqlite-database.ts';
import { DATABASE_FILE } from '../../../src/daemon/data-files.ts';
import { range } from '../../../src/devnet/cluster/topology.ts';
import { meshRates } from '../../../src/devnet/testing/mesh-rates.ts';
import type { ChainImage } from '../../../src/devnet/testing/simulated/chain.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { account } from '../../../src/devnet/testing/simulated/outside-wallet.ts';
import { defaultBuying } from '../../../src/features/buying/settings.ts';
import { defaultSelling } from '../../../src/features/selling/settings.ts';
import { overriding } from '../../../src/node/gate/overriding.ts';

/** All but the measured node's database. */
interface Image {
  readonly timeMs: number;
  readonly chain: ChainImage;
  readonly peers: readonly DatabaseImage[];
}

const IMAGE_FILE = 'mesh';
/** A folder has this file once its node is complete. */
export const BUILT_FILE = 'built';

/** The peers share this thread, so what they did with gossip would count as the node's pause. */
export const withoutGossip: MeshNode['adapt'] = (options) => ({
  ...options,
  network: overriding(options.network, { publishGossip: async () => {}, tellGossip() {}, async *requestSync() {} }),
});

export class Site {
  readonly mesh: Mesh;
  readonly self: MeshNode;
  readonly peers: readonly MeshNode[];
  /** This peer pays, is paid, and sells channels. */
  readonly partner: MeshNode;
  readonly #folder: string;

  constructor(folder: string, numPeers: number, image?: Image) {
    const nodes = ['self', ...range(0, numPeers).map((index) => `peer ${index}`)];
    const startMs = image?.timeMs ?? Date.now();
    this.mesh = new Mesh({ seed: `calls ${startMs}`, nodes, isStrict: false, startMs, chain: image?.chain });
    this.#folder = folder;
    this.self = this.mesh.named('self');
    this.peers = this.mesh.nodes.slice(1);
    this.partner = this.mesh.named('peer 0');
    this.self.database = openDatabase({ path: join(folder, DATABASE_FILE) });
    for (const [index, database] of image?.peers.entries() ?? [])
      this.mesh.named(`peer ${index}`).database = this.mesh.world.databases.take(database);
    const selling = { ...defaultSelling, capitalSat: 5_000_000n };
    this.partner.options = { selling };
    this.self.options = {
      selling,
      buying: defaultBuying,
      rates: meshRates({ sources: ['fixed:100000usd'] }),
      cold: { descriptor: `wpkh(${account.publicExtendedKey}/<0;1>/*)`, gapLimit: 20, firstIndex: 0 },
      nostr: { clock: this.mesh.clock, defaultRelays: async () => [], open: () => ({ send() {}, close() {} }) },
      sendWebhook: async () => ({ status: 200 }),
    };
    for (const node of this.mesh.nodes) node.adapt = withoutGossip;
  }

  /** Starts all nodes from a copy of what `save` has left in `saved`. */
  static async load(saved: string, folder: string): Promise<Site> {
    cpSync(saved, folder, { recursive: true });
    const image = deserialize(readFileSync(join(folder, IMAGE_FILE))) as Image;
    const site = new Site(folder, image.peers.length, image);
    await site.start(site.mesh.nodes);
    for (const peer of site.peers) await site.mesh.outcome(site.mesh.connect(site.self, peer));
    await site.mesh.runFor(70_000);
    return site;
  }

  async start(nodes: readonly MeshNode[]): Promise<void> {
    for (const node of nodes) node.start();
    await this.mesh.until('the nodes have started', () => nodes.every(({ isReady }) => isReady));
  }

  async mine(blocks: number): Promise<void> {
    await this.mesh.runFor(500);
    await this.mesh.mine(blocks);
    await this.mesh.runFor(2_500);
  }

  async save(): Promise<void> {
    const { mesh, peers } = this;
    for (const node of mesh.nodes) await mesh.outcome(node.stop());
    const databases = peers.map(({ database }) => imageOf(database));
    const image: Image = { timeMs: mesh.clock.now(), chain: mesh.chain.image(), peers: databases };
    writeFileSync(join(this.#folder, IMAGE_FILE), serialize(image));
  }

  end(): void {
    this.mesh.end();
    this.self.database.close();
  }
}
