/** Alice on several machines, her peer Bob, a PostgreSQL with a synchronous replica and a bitcoind: all are processes. */
import { execFile } from 'node:child_process';
import { copyFileSync, existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { lndFlagsFor, readLndDetails } from '../../../src/devnet/cluster/lnd-api.ts';
import { freePorts } from '../../../src/devnet/cluster/ports.ts';
import { programPath } from '../../../src/devnet/cluster/programs.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import { startProxy, type Proxy } from '../../../src/devnet/postgres/proxy.ts';
import { createClient, findApi, type Client } from '../../../src/sdk/client/client.ts';
import { Bitcoind } from '../chain/bitcoind.ts';
import { Daemons, type Daemon } from '../cluster/daemon.ts';
import { compilePrograms } from '../cluster/programs.ts';
import { LndClient } from '../lnd-api/client.ts';
import { PostgresServer } from '../postgres/postgres.ts';

const PATIENCE_MS = 60_000;
export const PAYMENT_MSAT = 1_000n;
const WITH_LND_API = ['two', 'heir'];

export interface Machine {
  readonly name: string;
  readonly dataDir: string;
  readonly proxy: Proxy;
  daemon: Daemon;
}

export const clientOf = ({ dataDir }: Pick<Machine, 'dataDir'>): Client => createClient(findApi(dataDir)!);

export function lndClientOf({ dataDir }: Machine): LndClient {
  const { grpc: socket, rest, cert, macaroons } = readLndDetails(dataDir);
  return new LndClient({
    socket,
    rest,
    cert: Buffer.from(cert.hex, 'hex').toString('base64'),
    macaroon: macaroons.admin.hex,
  });
}

export const until = (what: string, holds: () => Promise<boolean> | boolean): Promise<void> =>
  waitUntil(what, PATIENCE_MS, async () => {
    try {
      return (await holds()) ? undefined : 'it is not so';
    } catch (error) {
      return String(error);
    }
  });

/** Returns role and lag, or undefined if the machine does not answer. */
export async function statusOf(machine: Machine) {
  try {
    return (await clientOf(machine).getinfo({}, AbortSignal.timeout(1_000))).failover;
  } catch {
    return undefined;
  }
}

export function runnel(dataDir: string, ...args: string[]): Promise<{ status: unknown; output: string }> {
  return new Promise((resolve) =>
    execFile(process.execPath, [programPath('runnel'), '--datadir', dataDir, ...args], (error, out, err) =>
      resolve({ status: error?.code ?? 0, output: out + err }),
    ),
  );
}

export class Site {
  readonly daemons = new Daemons();
  readonly machines = new Map<string, Machine>();
  readonly servers: PostgresServer[] = [];
  chain!: Bitcoind;
  primary!: PostgresServer;
  replica!: PostgresServer;
  /** The proxies lead to this port instead of the primary's. */
  detour: number | undefined;
  bob!: Daemon;
  #bobPorts: number[] = [];
  #seed = '';
  #startMsat = 0n;
  /** Somebody was told that these invoices are paid, by who was paid. */
  readonly #told = { alice: new Set<string>(), bob: new Set<string>() };
  #traffic: { isOn: boolean; loops: Promise<void>[] } = { isOn: false, loops: [] };

  /** Alice runs on SQLite alone on the machine `one`, and has a channel with money on both sides. */
  async setUp(): Promise<Machine> {
    compilePrograms();
    [this.chain, this.primary] = await Promise.all([Bitcoind.start(), PostgresServer.create()]);
    this.servers.push(this.primary);
    await this.addReplica();
    this.#bobPorts = await freePorts(1);
    this.startBob();
    const one = await this.start('one', { isAlone: true });
    const [alice, bob] = await Promise.all([one.daemon.client(), this.bob.client()]);
    this.#seed = join(this.daemons.dataDirOf('safe'), 'seed');
    copyFileSync(join(one.dataDir, 'seed'), this.#seed);
    for (const client of [alice, alice, bob]) await this.chain.mine(1, (await client.newaddress()).address);
    await this.mine(100, one);
    const { nodeId, addresses } = await bob.getinfo();
    await alice.connect({ nodeId, address: addresses.find((address) => address.startsWith('/'))! });
    await alice.open({ nodeId, amountSat: 5_000_000n, pushMsat: 2_500_000_000n });
    await until('the funding waits', async () => (await this.mempool()).length === 1);
    await this.mine(6, one);
    await until('the channel is usable', async () => (await alice.getinfo()).numActiveChannels === 1);
    this.#startMsat = (await this.channelOf(alice)).localMsat;
    return one;
  }

  async tearDown(): Promise<void> {
    this.#traffic.isOn = false;
    await this.daemons.stop();
    for (const { proxy } of this.machines.values()) proxy.close();
    await Promise.all([this.chain?.stop(), ...this.servers.map((server) => server.remove())]);
  }

  startBob(): void {
    this.bob = this.daemons.start('bob', this.chain, '--listen', `/ip4/127.0.0.1/tcp/${this.#bobPorts[0]}`);
  }

  async addReplica(): Promise<void> {
    this.replica = await this.primary.addReplica();
    this.servers.push(this.replica);
  }

  /** Makes this server the primary, with a new replica. */
  async switchTo(server: PostgresServer): Promise<void> {
    this.primary = server;
    await this.addReplica();
  }

  urlOf({ proxy }: Pick<Machine, 'proxy'>): string {
    return this.primary.url().replace(`:${this.primary.port}/`, `:${proxy.port}/`);
  }

  /** Starts a machine of Alice. A new one gets nothing but the seed and the URL. */
  async start(name: string, { isAlone = false } = {}): Promise<Machine> {
    const dataDir = this.daemons.dataDirOf(name);
    const proxy = this.machines.get(name)?.proxy ?? (await startProxy(() => this.detour ?? this.primary.port));
    if (!isAlone && !existsSync(join(dataDir, 'seed'))) {
      copyFileSync(this.#seed, join(dataDir, 'seed'));
      writeFileSync(join(dataDir, 'runneld.toml'), `[postgres]\nurl = "${this.urlOf({ proxy })}"\n`);
    }
    const lndFlags = WITH_LND_API.includes(name) ? await lndFlagsFor(dataDir) : [];
    // The heir must go on from there without the setting.
    if (name === 'two') lndFlags.push('--lnd-indexes-after', '5000');
    const daemon = this.daemons.start(name, this.chain, '--postgres-name', name, ...lndFlags);
    const machine = Object.assign(this.machines.get(name) ?? { name, dataDir, proxy }, { daemon });
    this.machines.set(name, machine);
    return machine;
  }

  /** Kills the machine's daemon, and deletes its disk. */
  async destroy(machine: Machine): Promise<void> {
    await machine.daemon.process.kill();
    rmSync(machine.dataDir, { recursive: true });
    machine.proxy.close();
    this.machines.delete(machine.name);
  }

  get running(): Machine[] {
    return [...this.machines.values()].filter(({ daemon }) => daemon.process.how === undefined);
  }

  /** Waits for a leader whose node is up, and returns it. */
  async leader(among = () => this.running): Promise<Machine> {
    let found: Machine | undefined;
    await until('a machine leads', async () => {
      for (const machine of among()) {
        const info = await clientOf(machine)
          .getinfo({}, AbortSignal.timeout(1_000))
          .catch(() => undefined);
        if (info?.failover?.role === 'leader' && info.startup === undefined) found = machine;
      }
      return found !== undefined;
    });
    return found!;
  }

  async untilRole(machine: Machine, role: string): Promise<void> {
    await until(`${machine.name} has the role ${role}`, async () => (await statusOf(machine))?.role === role);
  }

  /** Waits until the machine has followed the leader for some beats. */
  async untilStandby(machine: Machine): Promise<void> {
    await this.untilRole(machine, 'standby');
    const leader = await this.leader();
    await until(`${leader.name} knows of ${machine.name}`, async () =>
      (await statusOf(leader))!.standbys.some(({ name, lagRecords }) => name === machine.name && lagRecords < 500),
    );
    await sleep(1_500);
  }

  async mine(count: number, ...waitFor: Machine[]): Promise<void> {
    await this.chain.mine(count);
    const { height } = await this.chain.tip();
    for (const machine of waitFor)
      await until(`block ${height} is read`, async () => (await clientOf(machine).getinfo()).blockHeight === height);
  }

  mempool(): Promise<string[]> {
    return this.chain.rpc.call('getrawmempool') as Promise<string[]>;
  }

  async channelOf(client: Client) {
    return (await client.channels()).channels[0]!;
  }

  get numPaid(): number {
    return this.#told.alice.size + this.#told.bob.size;
  }

  /** Has both nodes pay each other. Each loop tries Alice's machines by turns, and so also those that do not lead. */
  startTraffic(loops = 4): void {
    const traffic = (this.#traffic = { isOn: true, loops: [] as Promise<void>[] });
    const loop = async (payee: 'alice' | 'bob'): Promise<void> => {
      for (let turn = 0; traffic.isOn;) {
        const signal = AbortSignal.timeout(3_000);
        try {
          const ends = [clientOf(this.running[turn % this.running.length]!), clientOf(this.bob)] as const;
          const [to, from] = payee === 'alice' ? ends : ends.toReversed();
          const { invoice } = await to!.invoice({ amountMsat: PAYMENT_MSAT, description: 'load' }, signal);
          const { status, paymentHash } = await from!.pay({ invoice, timeoutSeconds: 2 }, signal);
          if (status === 'succeeded') this.#told[payee].add(paymentHash);
          await sleep(20);
        } catch {
          turn += 1;
          await sleep(50);
        }
      }
    };
    traffic.loops = Array.from({ length: loops }, (_, index) => loop(index % 2 === 0 ? 'alice' : 'bob'));
  }

  async stopTraffic(): Promise<void> {
    this.#traffic.isOn = false;
    await Promise.all(this.#traffic.loops);
  }

  /** Waits until payments have arrived in both directions. */
  async paymentsGoOn(): Promise<void> {
    const { alice, bob } = this.#told;
    const [toAlice, toBob] = [alice.size + 5, bob.size + 5];
    await until('payments go on', () => alice.size >= toAlice && bob.size >= toBob);
  }

  /** Checks, without traffic, that the channel is open, that each payment counts once on both sides, and that no msat is lost. */
  async checkBooks(machine: Machine): Promise<void> {
    const ends = { alice: clientOf(machine), bob: clientOf(this.bob) };
    await until('all payments have ended', async () => {
      const open = await Promise.all(Object.values(ends).map((end) => end.payments({ status: 'inFlight' })));
      const channels = await Promise.all(Object.values(ends).map((end) => this.channelOf(end)));
      return open.every(({ total }) => total === 0) && channels[0]!.localMsat === channels[1]!.remoteMsat;
    });
    const paid = { alice: 0n, bob: 0n };
    for (const [payee, payer] of [
      ['alice', 'bob'],
      ['bob', 'alice'],
    ] as const) {
      const { total } = await ends[payee].invoices({ status: 'paid' });
      expect((await ends[payer].payments({ status: 'succeeded' })).total).toBe(total);
      expect(total).toBeGreaterThanOrEqual(this.#told[payee].size);
      for (const paymentHash of [...this.#told[payee]].slice(-200)) {
        const { invoices } = await ends[payee].invoices({ paymentHash });
        expect(invoices).toMatchObject([{ status: 'paid', receivedMsat: PAYMENT_MSAT }]);
      }
      paid[payee] = BigInt(total) * PAYMENT_MSAT;
    }
    const localMsat = this.#startMsat + paid.alice - paid.bob;
    await expect.poll(() => this.channelOf(ends.alice)).toMatchObject({ state: 'normal', localMsat });
    await expect.poll(() => this.channelOf(ends.bob)).toMatchObject({ state: 'normal', remoteMsat: localMsat });
    expect(await this.mempool()).toEqual([]);
  }
}
