/** Runs Runnel's daemon as a hub, and measures what its work costs. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { createClient, findApi, type Client } from '../../../src/sdk/client/client.ts';
import type { Contender, Seat } from '../payments/nodes/member.ts';
import { untilAccepted } from '../payments/nodes/runnel.ts';
import type { Peer } from './peer.ts';
import type { Reading } from './probe.ts';
import { CHANNEL_SAT, PUSH_MSAT, Site, until, untilAll } from './site.ts';

export type Cost = Pick<Reading, 'cpuMs' | 'pauseMs'>;

/** The hub is at rest when it uses less than this share of a core beyond its idle load. */
const RESTING_LOAD = 0.2;

export class Hub extends Site {
  /** The share of a core that the hub uses for idle connections. `measure` subtracts it. */
  idleLoad = 0;
  #client: Client | undefined;
  #probe: Socket | undefined;

  static async start(runnel: Contender, seat: Seat): Promise<Hub> {
    const environment = { NODE_OPTIONS: `--import=${new URL('probe.js', import.meta.url).href}` };
    return new Hub(seat.chain, await runnel.start({ ...seat, environment }));
  }

  get api(): Client {
    if (this.#client !== undefined) return this.#client;
    const access = findApi(this.member.dataDir);
    if (access === undefined) throw new Error(`${this.member.name} has no API`);
    return (this.#client = createClient(access));
  }

  async open(peers: readonly Peer[]): Promise<void> {
    const channels = peers.map(({ id }) => ({ nodeId: id, amountSat: CHANNEL_SAT }));
    await untilAccepted(() => this.api.openmany({ channels, pushMsat: PUSH_MSAT }));
  }

  /** Restarts the daemon, and returns its whole cost until every peer is back and has the reply to its gossip query. */
  async restart(): Promise<Reading> {
    this.#probe?.destroy();
    [this.#probe, this.#client] = [undefined, undefined];
    const start = await this.member.stop?.();
    await untilAll(this.peers, 'is disconnected', ({ channel }) => channel?.isUsable === false);
    this.member = (await start?.()) ?? this.member;
    await this.untilReconnected();
    await untilAll(this.others, 'has the list of channels', ({ isAnswered }) => isAnswered);
    await this.rest();
    return this.#read();
  }

  /** Returns the share of a core that the hub uses during the next `ms`. */
  async load(ms: number): Promise<number> {
    const before = await this.#read();
    await sleep(ms);
    const after = await this.#read();
    return (after.cpuMs - before.cpuMs) / (after.wallMs - before.wallMs);
  }

  rest(ms = 1_000): Promise<void> {
    return until('the hub is at rest', async () => (await this.load(ms)) < this.idleLoad + RESTING_LOAD);
  }

  /** Returns the CPU time for each of the `count` jobs that `work` does, and the longest pause. */
  async measure(count: number, work: () => Promise<void>): Promise<Cost> {
    const before = await this.#read('reset');
    await work();
    const { cpuMs, wallMs, pauseMs } = await this.#read();
    return { cpuMs: (cpuMs - before.cpuMs - this.idleLoad * (wallMs - before.wallMs)) / count, pauseMs };
  }

  /** Gives `use` a function that waits until the hub has processed the chain's tip. Polling would cost the hub time. */
  async withBlocks<Result>(use: (atTip: () => Promise<void>) => Promise<Result>): Promise<Result> {
    const events = (await untilAccepted(() => this.api.events(['block'])))[Symbol.asyncIterator]();
    try {
      return await use(async () => {
        const height = await this.chain.height();
        for (let event = await events.next(); event.done !== true; event = await events.next())
          if (event.value.type === 'block' && event.value.height >= height) return;
        throw new Error(`${this.member.name} has stopped`);
      });
    } finally {
      await events.return?.();
    }
  }

  async #read(line = 'read'): Promise<Reading> {
    const probe = (this.#probe ??= connect(join(this.member.dataDir, 'probe')));
    probe.write(`${line}\n`);
    return JSON.parse(String(await once(probe, 'data'))) as Reading;
  }
}
