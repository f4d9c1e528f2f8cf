import type { Logger } from '../logging.ts';
import { systemClock, type Clock } from '../runtime/clock.ts';

/**
 * - `fee_reserve_low`: the wallet holds less than it should for the fees of channels that may have to be closed;
 * - `no_fee_coins`: the coins do not suffice for a transaction, or for the fee that it should pay;
 * - `fee_budget_exceeded`: getting a transaction into a block in time would cost more than it is worth;
 * - `broadcast_rejected`: the chain has refused a transaction for some blocks, or a light node's peers have not relayed it;
 * - `unconfirmed`: a transaction has waited for a block for hours;
 * - `feerate_refused`: a peer refuses the feerate that the commitments of a channel need;
 * - `closing_fee_refused`: a peer refuses the fee of a mutual close;
 * - `close_stuck`: a peer has signed only mutual closes that no block can hold;
 * - `channel_stalled`: a channel stays offline, because it meets a fault of its peer on each connection;
 * - `splice_stalled`: a channel takes no payments, because its splice stays unsigned or a reorg has removed it;
 * - `deadline_missed`: a peer can already take an output that we have not taken yet;
 * - `peer_cheated`: a peer broadcast a commitment that it had revoked;
 * - `log_unusable`: PostgreSQL is away or unsafe, or its log lacks records, so this daemon cannot run the node;
 * - `state_lost`: this node has lost the latest state of a channel, and the peer must close it;
 * - `state_unconfirmed`: a channel's latest state may be missing, so the node does not force close it;
 * - `payment_damaged`: the record of a payment in flight cannot be read;
 * - `storage_repaired`: the database was damaged, and has been repaired at the start;
 * - `backup_outdated`: the channel backup could not be written, and lacks the latest channels;
 * - `restore_failed`: a peer returned a backup with lost channels, and they could not be restored;
 * - `funding_lost`: a transaction that this node cannot explain spent a channel's funding, or a reorg removed the
 *   funding for good;
 * - `funding_missing`: the funding of a zero-conf channel is in no block and not in the mempool;
 * - `money_lost`: a payment was paid twice, or forwarded without being paid for, or is at risk of it;
 * - `stream_late`: a stream channel that pays this node expires soon, and no block has its closing transaction;
 * - `stream_lost`: the payer of a stream channel took back what this node had earned;
 * - `tower_away`: a tower of this node has not been reached for some minutes;
 * - `tower_behind`: a tower is reached, but has lacked states or blocks for some minutes;
 * - `tower_refused`: a tower refuses this node;
 * - `tower_check_failed`: a tower has failed to show that it would punish a cheater;
 * - `breach_found`: this tower has seen a peer of a node that it watches for broadcast a revoked commitment;
 * - `channel_frozen`: a fault in this node has frozen a channel until the next start;
 * - `sale_refused`: this provider turns buyers away, for lack of coins, or because of unpaid channels or losses;
 * - `channel_jammed`: forwards from one peer stay in a channel and take that peer's share of it;
 * - `provider_cheated`: a provider has not delivered a channel that was paid for, or closed it within the lease;
 * - `inbound_low`: the node has turned a payer away, or can receive less than its owner wants and cannot buy a channel;
 * - `cold_waiting`: more than the owner wants has been hot for days;
 * - `rate_refused`: sales in a currency are refused, since its exchange rate is missing or implausible;
 * - `webhook_failing`: the receiver of a webhook has not acknowledged an event for ten minutes;
 * - `tor_away`: Tor does not answer, has no circuit, or does not offer an onion service of this daemon;
 * - `cannot_broadcast`: the chain backend gives blocks, but no transaction can reach the miners through it;
 * - `chain_away`: the chain backend does not answer, so the node cannot see deadlines pass;
 * - `chain_old`: the chain backend answers, but has had no new block for longer than is plausible.
 */
export type AlarmCode =
  | 'fee_reserve_low'
  | 'no_fee_coins'
  | 'fee_budget_exceeded'
  | 'broadcast_rejected'
  | 'unconfirmed'
  | 'feerate_refused'
  | 'closing_fee_refused'
  | 'close_stuck'
  | 'channel_stalled'
  | 'splice_stalled'
  | 'deadline_missed'
  | 'peer_cheated'
  | 'log_unusable'
  | 'state_lost'
  | 'state_unconfirmed'
  | 'payment_damaged'
  | 'storage_repaired'
  | 'funding_lost'
  | 'funding_missing'
  | 'backup_outdated'
  | 'restore_failed'
  | 'money_lost'
  | 'stream_late'
  | 'stream_lost'
  | 'tower_away'
  | 'tower_behind'
  | 'tower_refused'
  | 'tower_check_failed'
  | 'breach_found'
  | 'channel_frozen'
  | 'sale_refused'
  | 'channel_jammed'
  | 'provider_cheated'
  | 'inbound_low'
  | 'cold_waiting'
  | 'rate_refused'
  | 'webhook_failing'
  | 'tor_away'
  | 'cannot_broadcast'
  | 'chain_away'
  | 'chain_old';

export interface AlarmDetails {
  /** Says what is wrong and what helps, for people. */
  readonly message: string;
  /** Replaces the advice for the code, where that does not fit the cause. */
  readonly advice?: string | undefined;
  readonly channelIndex?: number;
  /** True if the problem is not urgent. */
  readonly isMild?: boolean;
}

export interface Alarm extends AlarmDetails {
  readonly code: AlarmCode;
  /** Distinguishes alarms with the same code, for example by channel or transaction. */
  readonly key: string;
  /** Unix time in milliseconds at which this process first raised the alarm. */
  readonly sinceMs: number;
}

export interface AlarmsOptions {
  readonly logger: Logger;
  readonly clock?: Pick<Clock, 'now'>;
  /** Called when an alarm is raised and when it is cleared. */
  readonly onChange?: (alarm: Alarm, isRaised: boolean) => void;
}

/**
 * The limit for alarms of one code at once. More would tell the owner nothing new. Each code has its own, since strangers
 * can cause some alarms, and these must not take the place of one about money.
 */
const MAX_ALARMS = 1_000;

/**
 * Keeps the problems that the node cannot solve by itself and that its owner must know. They are kept in memory only:
 * the part that raised an alarm raises it again after a restart. Raising an alarm a second time only changes its
 * message, unless a mild one has become serious.
 */
export class Alarms {
  readonly #options: AlarmsOptions;
  readonly #standing = new Map<string, Alarm>();
  readonly #counts = new Map<AlarmCode, number>();

  constructor(options: AlarmsOptions) {
    this.#options = options;
  }

  raise(code: AlarmCode, key: string, details: AlarmDetails): void {
    const id = `${code} ${key}`;
    const known = this.#standing.get(id);
    const count = this.#counts.get(code) ?? 0;
    if (known === undefined && count >= MAX_ALARMS) return;
    const { clock = systemClock } = this.#options;
    const alarm: Alarm = { ...details, code, key, sinceMs: known?.sinceMs ?? clock.now() };
    this.#standing.set(id, alarm);
    if (known === undefined) this.#counts.set(code, count + 1);
    else if (known.isMild !== true || details.isMild === true) return;
    this.#options.logger[details.isMild === true ? 'warn' : 'error'](
      { alarm: code, channelIndex: details.channelIndex },
      details.message,
    );
    this.#options.onChange?.(alarm, true);
  }

  /** Ends an alarm. Does nothing if it was not raised. */
  clear(code: AlarmCode, key: string): void {
    const alarm = this.#standing.get(`${code} ${key}`);
    if (alarm === undefined) return;
    this.#standing.delete(`${code} ${key}`);
    this.#counts.set(code, (this.#counts.get(code) ?? 1) - 1);
    this.#options.logger.info({ alarm: code, channelIndex: alarm.channelIndex }, `over: ${alarm.message}`);
    this.#options.onChange?.(alarm, false);
  }

  /** The alarms that are raised now, oldest first. */
  list(): Alarm[] {
    return [...this.#standing.values()];
  }
}
