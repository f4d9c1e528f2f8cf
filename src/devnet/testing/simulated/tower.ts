import type { TowerAddress } from '../../../../protocols/watchtower/tower-address.ts';
import { loadScriptVerifier } from '../../../adapters/bitcore/load-verifier.ts';
import { openDatabase } from '../../../adapters/sqlite/sqlite-database.ts';
import { CHAIN_HASHES } from '../../../bitcoin/chain/chain-hashes.ts';
import { Alarms } from '../../../common/alarms/alarms.ts';
import type { Database } from '../../../common/storage/database.ts';
import type { Account } from '../../../features/tower/guests/accounts.ts';
import type { GuestOffer } from '../../../features/tower/guests/guest-door.ts';
import { nodeCashier } from '../../../features/tower/guests/node-cashier.ts';
import { Tower } from '../../../features/tower/tower.ts';
import type { Mesh } from './mesh.ts';
import type { MeshNode } from './node.ts';
import type { MeshProcess } from './process.ts';
import { MeshProgram, type Launched } from './program.ts';

interface Running {
  readonly tower: Tower;
  readonly alarms: Alarms;
}

/** Simulates a watchtower beside a mesh, through all its processes. */
export class MeshTower extends MeshProgram<Running> {
  database: Database = openDatabase({ path: ':memory:' });
  /** From the tower's next start on, this node takes the payments of guests. */
  beside: MeshNode | undefined;
  readonly #mesh: Mesh;
  readonly #irrevocableDepth: number;

  private constructor(mesh: Mesh, name: string, irrevocableDepth: number) {
    super(name, mesh.world, mesh.random.fork(name));
    this.#mesh = mesh;
    this.#irrevocableDepth = irrevocableDepth;
  }

  /** A tower that runs. The mesh waits for it to see each block, as it does for its nodes. */
  static async create(mesh: Mesh, name: string, irrevocableDepth = 3): Promise<MeshTower> {
    // Virtual time would race ahead while the first drill waits for this module.
    await loadScriptVerifier();
    const tower = new MeshTower(mesh, name, irrevocableDepth);
    mesh.watchers.push(tower);
    tower.start();
    await mesh.runFor(100);
    return tower;
  }

  get tower(): Tower {
    return this.running.tower;
  }

  get alarms(): string[] {
    return this.running.alarms.list().map(({ code }) => code);
  }

  get tipHash(): string | undefined {
    return this.tower.tip?.hash;
  }

  /** Invites nodes of the owner, unless that has been done. */
  get ownAddress(): TowerAddress {
    const { invitations, address } = this.tower;
    return { ...address, publicKey: (invitations.find('own') ?? invitations.add('own', true)).publicKey };
  }

  /** Invites guests, and returns their address. */
  async invite(name: string, offer: GuestOffer = { updates: 1_000_000, days: 365 }): Promise<TowerAddress> {
    const { publicKey } = await this.#mesh.outcome(this.tower.guests.invite(name, offer));
    return { ...this.tower.address, publicKey };
  }

  accountOf(name: string): Account {
    const { guests } = this.tower;
    return guests.account(guests.named(name));
  }

  async watchFor({ node }: MeshNode): Promise<void> {
    await this.#mesh.outcome(node.towers.add({ address: this.ownAddress, isOwn: true, name: this.name }));
  }

  protected launch(process: MeshProcess): Launched<Running> {
    const surroundings = this.surroundings(process);
    const alarms = new Alarms(surroundings);
    const database = process.database(this.database);
    const tower = new Tower({
      ...surroundings,
      database,
      chain: this.chainOf(process, database),
      chainHash: Buffer.from(CHAIN_HASHES.regtest, 'hex'),
      transport: this.world.towers.transport(process),
      listen: { type: 'dns', host: this.name, port: 9911 },
      alarms,
      cashier: this.beside && nodeCashier(this.beside.node),
      irrevocableDepth: this.#irrevocableDepth,
    });
    return { running: { tower, alarms }, start: () => tower.start(), stop: () => tower.stop() };
  }
}
