/** Lists the faults of the soak. Each mends what it has broken before it resolves. */
import { setTimeout as sleep } from 'node:timers/promises';
import { ApiError } from '../../../src/api/errors.ts';
import type { NodeProcess } from '../../../src/devnet/cluster/node-process.ts';
import { patienceMs, waitUntil } from '../../../src/devnet/cluster/wait.ts';
import type { Proxy } from '../../../src/devnet/postgres/proxy.ts';
import type { Seeded } from '../../../src/devnet/testing/seeded.ts';
import type { Site } from './site.ts';

export interface Stage extends Site {
  readonly random: Seeded;
  /** Waits until the node has forwarded new payments. That needs no call of its API. */
  forwards(): Promise<void>;
}

export interface Fault {
  readonly name: string;
  /** The fault's share of all, in percent. */
  readonly share: number;
  /** Resolves with false if the fault found nothing to hit, and so does not count. */
  play(stage: Stage): Promise<boolean | void>;
}

const BACKENDS = "pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()";
const CANCEL_TRIES = 10;

const leaderOf = ({ machines }: Stage): NodeProcess => machines.node.leader;
const standbyOf = ({ machines, random }: Stage): NodeProcess => random.pick(machines.standbys);
/** This time is well within the lease. */
const moment = ({ random }: Stage): Promise<void> => sleep(random.between(20, 400));

/** Waits until another machine leads, and has revoked the commitments that the old leader knows. */
async function takeover(stage: Stage, old: NodeProcess): Promise<void> {
  await waitUntil('a standby takes over', patienceMs(stage.machines.all), () =>
    leaderOf(stage) === old ? `${old.name} was the last to lead` : undefined,
  );
  await stage.forwards();
}

async function kill(stage: Stage, daemon: NodeProcess, { losesDisk = false } = {}): Promise<void> {
  await daemon.kill();
  if (losesDisk) stage.replaceDisk(daemon);
  await daemon.restart();
}

async function freeze({ process: child }: NodeProcess, meanwhile: () => Promise<void>): Promise<void> {
  child.assertRunning();
  const pid = Number(child.pid);
  process.kill(pid, 'SIGSTOP');
  await meanwhile().finally(() => process.kill(pid, 'SIGCONT'));
}

async function lose(
  stage: Stage,
  loses: Proxy['loses'],
  meanwhile: (old: NodeProcess) => Promise<void>,
): Promise<void> {
  const leader = leaderOf(stage);
  const proxy = stage.proxyOf(leader);
  proxy.loses = loses;
  await meanwhile(leader).finally(() => proxy.heal());
}

async function restart({ postgres, random }: Stage, which: 'primary' | 'replica'): Promise<void> {
  await postgres[which].stop(random.pick(['fast', 'immediate'] as const));
  await postgres[which].start();
}

/** Cancels a commit that waits for the replica, which must be down. PostgreSQL then reports it as a success. */
async function cancelCommit({ postgres }: Stage): Promise<boolean> {
  for (let tries = 0; tries < CANCEL_TRIES; tries++) {
    const hit = await postgres.primary.query(
      `SELECT pg_cancel_backend(pid) FROM ${BACKENDS} AND wait_event = 'SyncRep'`,
    );
    if (hit.length > 0) return true;
  }
  return false;
}

async function promote({ postgres }: Stage): Promise<void> {
  const { primary: old, replica } = postgres;
  await replica.promote();
  postgres.primary = replica;
  [postgres.replica] = await Promise.all([replica.addReplica(), old.remove()]);
}

export const faults: readonly Fault[] = [
  {
    name: 'kill -9 of the leader',
    share: 5,
    async play(stage) {
      const leader = leaderOf(stage);
      await leader.kill();
      // If it starts at once, the old leader races its standbys for the lease.
      if (stage.random.chance(50)) await takeover(stage, leader);
      await leader.restart();
    },
  },
  { name: 'kill -9 of the leader, disk deleted', share: 2, play: (s) => kill(s, leaderOf(s), { losesDisk: true }) },
  { name: 'kill -9 of a standby', share: 3, play: (s) => kill(s, standbyOf(s)) },
  { name: 'kill -9 of a standby, disk deleted', share: 1, play: (s) => kill(s, standbyOf(s), { losesDisk: true }) },
  {
    name: 'SIGSTOP of the leader beyond the lease',
    share: 3,
    play(stage) {
      const leader = leaderOf(stage);
      return freeze(leader, () => takeover(stage, leader));
    },
  },
  { name: 'SIGSTOP of the leader within the lease', share: 8, play: (s) => freeze(leaderOf(s), () => moment(s)) },
  {
    name: 'handover',
    share: 10,
    async play(stage) {
      try {
        await stage.machines.untilFollowed();
        await leaderOf(stage).ownClient.handover();
        return true;
      } catch (error) {
        // A standby may still be restoring a snapshot, and a busy machine may have cost the leader its lease.
        if (error instanceof ApiError && ['no_standby', 'not_leader'].includes(error.code)) return false;
        throw error;
      }
    },
  },
  { name: 'partition beyond the lease', share: 2, play: (s) => lose(s, 'all', (old) => takeover(s, old)) },
  { name: 'answers dropped beyond the lease', share: 2, play: (s) => lose(s, 'answers', (old) => takeover(s, old)) },
  { name: 'partition within the lease', share: 14, play: (s) => lose(s, 'all', () => moment(s)) },
  { name: 'answers dropped within the lease', share: 18, play: (s) => lose(s, 'answers', () => moment(s)) },
  {
    name: 'backends terminated',
    share: 18,
    play: async ({ postgres }) =>
      (await postgres.primary.query(`SELECT pg_terminate_backend(pid) FROM ${BACKENDS}`)).length > 0,
  },
  { name: 'crash or restart of the primary', share: 3, play: (stage) => restart(stage, 'primary') },
  { name: 'crash or restart of the replica', share: 4, play: (stage) => restart(stage, 'replica') },
  {
    name: 'commit cancelled',
    share: 5,
    async play(stage) {
      await stage.postgres.replica.stop();
      return cancelCommit(stage).finally(() => stage.postgres.replica.start());
    },
  },
  {
    name: 'replica promoted',
    share: 1,
    async play(stage) {
      await stage.postgres.primary.stop('immediate');
      await promote(stage);
    },
  },
  {
    name: 'commit cancelled, and lost by a promotion',
    share: 1,
    async play(stage) {
      const { primary, replica } = stage.postgres;
      await replica.stop();
      const isHit = await cancelCommit(stage);
      await primary.stop('immediate');
      await replica.start();
      await promote(stage);
      return isHit;
    },
  },
];
