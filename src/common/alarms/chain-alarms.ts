import type { Alarms } from './alarms.ts';

/** The key of these alarms: a node has one chain. */
const KEY = 'chain';

const CODES = ['chain_away', 'chain_old', 'cannot_broadcast'] as const;

/** Tells whether an alarm means that a daemon cannot rely on its chain backend. */
export const isChainAlarm = (code: string): boolean => (CODES as readonly string[]).includes(code);

/** The consequence of each chain problem, for each kind of daemon. */
const consequences = {
  node: {
    waiting: 'the node is waiting for its chain backend and cannot monitor HTLC deadlines',
    away: 'the chain backend is unavailable, so the node cannot monitor HTLC deadlines',
    old: 'the chain has no new blocks, so the node does not accept or forward HTLCs',
    cannotBroadcast: 'the node cannot broadcast, so it could neither punish a breach nor claim an HTLC in time',
  },
  tower: {
    waiting: 'the tower is waiting for its chain backend and cannot detect a breach',
    away: 'the chain backend is unavailable, so the tower cannot detect a breach',
    old: 'the chain has no new blocks, so the tower may miss a breach',
    cannotBroadcast: 'the tower cannot broadcast, so it could not punish a breach',
  },
  signer: {
    waiting: 'the signer is waiting for its chain backend and cannot enforce any channel',
    away: "the signer's chain backend is unavailable, so it cannot enforce any channel",
    old: "the signer's chain has no new blocks, so forwards count towards its spending limit",
    cannotBroadcast: 'the signer cannot broadcast, so it could neither punish a breach nor claim an HTLC in time',
  },
} as const;

/**
 * Raises alarms when the node cannot rely on its chain. Each method takes a description of the problem, or undefined
 * when the problem is over.
 */
export class ChainAlarms {
  readonly #alarms: Pick<Alarms, 'raise' | 'clear'>;
  readonly #says: (typeof consequences)[keyof typeof consequences];

  constructor(alarms: Pick<Alarms, 'raise' | 'clear'>, daemon: keyof typeof consequences = 'node') {
    this.#says = consequences[daemon];
    this.#alarms = alarms;
  }

  /** The backend cannot be used yet, so the node has not joined its networks. */
  waiting(reason: string | undefined): void {
    this.#set('chain_away', this.#says.waiting, reason);
  }

  /** The backend of a running node does not answer. */
  away(reason: string | undefined): void {
    this.#set('chain_away', this.#says.away, reason);
  }

  /** The backend answers, but has had no new block for longer than is plausible. */
  old(reason: string | undefined): void {
    this.#set('chain_old', this.#says.old, reason);
  }

  /** The backend delivers blocks, but cannot broadcast transactions. */
  cannotBroadcast(reason: string | undefined): void {
    this.#set('cannot_broadcast', this.#says.cannotBroadcast, reason);
  }

  #set(code: (typeof CODES)[number], what: string, reason: string | undefined): void {
    if (reason === undefined) this.#alarms.clear(code, KEY);
    else this.#alarms.raise(code, KEY, { message: `${what}: ${reason}` });
  }
}
