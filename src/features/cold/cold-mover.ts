import { RunnelError } from '../../../protocols/errors.ts';
import { broadcastBooked } from '../../api/answers/closing/broadcast-booked.ts';
import { formatSat } from '../../common/amounts.ts';
import { backoff, type Tasks } from '../../common/runtime/tasks.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import type { Own } from '../../node/feature.ts';
import type * as contract from './contract.ts';
import { waitingMoves } from './hot-money.ts';
import { MovePlanner, sourceName, type Plan, type PlannerParts, type Step } from './move-planner.ts';
import type { ColdRule } from './settings.ts';

export interface MoverParts extends PlannerParts {
  readonly alarms: Own<typeof contract>['alarms'];
}

/** A source failed so often in a row, and is left alone until this height. */
interface Pause {
  readonly failures: number;
  readonly untilHeight: number;
  readonly reason: string;
}

const LOOK_INTERVAL_MS = 60_000;
/** Each attempt to splice pauses the channel's payments. So the wait after a failure doubles, from an hour to a day. */
const FIRST_PAUSE_BLOCKS = 6;
const LONGEST_PAUSE_BLOCKS = 144;
/** Three days. */
const ALARM_BLOCKS = 432;
const LABEL = 'to cold storage';

/** Follows the owner's rule: it sends surplus coins to cold storage and splices earnings out, one step at a time. */
export class ColdMover {
  readonly #parts: MoverParts;
  readonly #planner: MovePlanner | undefined;
  /** By the channel's index, and undefined for the wallet. */
  readonly #pauses = new Map<number | undefined, Pause>();
  /** Too much has been hot, or on its way, since this height. */
  #sinceHeight: number | undefined;
  #round: Promise<void> | undefined;
  readonly #tasks: Tasks;

  constructor(parts: MoverParts, rule: ColdRule | undefined) {
    this.#parts = parts;
    this.#tasks = parts.tasks.child();
    this.#planner = rule && new MovePlanner(parts, rule, (channel) => this.#pauseOf(channel));
  }

  /** Returns undefined without a rule. Rejects as the chain does. */
  async plan(): Promise<Plan | undefined> {
    return this.#planner?.plan();
  }

  /** Must be called when the node has processed all blocks. It then looks again each minute. */
  look(): void {
    const planner = this.#planner;
    if (planner === undefined || this.#tasks.isStopped) return;
    const { options, follower } = this.#parts;
    this.#tasks.after(LOOK_INTERVAL_MS, () => this.look(), 'look');
    if (!follower.isCurrent || this.#round !== undefined) return;
    this.#round = this.#follow(planner)
      .catch((error: unknown) => {
        // An unreachable chain backend has an alarm of its own. Any other error is a bug.
        const level = error instanceof RunnelError ? 'debug' : 'error';
        options.logger[level]({ err: error }, 'could not check whether to move funds to cold storage');
      })
      .finally(() => (this.#round = undefined));
  }

  get #height(): number {
    return this.#parts.wallet.tipHeight() ?? 0;
  }

  async #follow(planner: MovePlanner): Promise<void> {
    const { step, waitsFor } = await planner.plan();
    if (this.#tasks.isStopped) return;
    this.#watch(planner, waitsFor);
    if (step === undefined) return;
    const { logger } = this.#parts.options;
    const { channel, kind, feeratePerKw } = step;
    try {
      await (channel === undefined ? this.#fromWallet(step) : this.#fromChannel(channel, step));
      this.#pauses.delete(channel?.index);
      const what = kind === 'move' ? `moving ${formatSat(step.amountSat)}` : 'bumped the fee of the move';
      logger.info({ feeratePerKw }, `${what} from ${sourceName(channel)} to cold storage`);
    } catch (error) {
      const failures = (this.#pauses.get(channel?.index)?.failures ?? 0) + 1;
      const untilHeight = this.#height + backoff(FIRST_PAUSE_BLOCKS, LONGEST_PAUSE_BLOCKS, failures - 1);
      const reason = error instanceof Error ? error.message : String(error);
      this.#pauses.set(channel?.index, { failures, untilHeight, reason });
      const level = error instanceof RunnelError ? 'warn' : 'error';
      logger[level]({ reason, untilHeight }, `a move from ${sourceName(channel)} to cold storage has failed`);
    }
  }

  async #fromWallet(step: Step): Promise<void> {
    const { wallet } = this.#parts;
    const { feeratePerKw } = step;
    if (step.kind === 'replace') {
      const bump = wallet.bumpTransaction(step.move.txid, feeratePerKw);
      wallet.history.copyLabel(bump.bumpedTxid, bump.txid);
      await broadcastBooked(this.#parts, bump.transaction, () => wallet.undoBump(bump));
      return;
    }
    const outputs = [{ script: this.#scriptFor('wallet'), amountSat: step.amountSat }];
    const built = wallet.fundTransaction({ outputs, feeratePerKw, reference: 'cold' });
    wallet.recordWithdrawal(built, false);
    wallet.history.setLabel(built.txid, LABEL);
    await broadcastBooked(this.#parts, built.transaction, () => wallet.abandonTransaction(built.txid));
  }

  #fromChannel(channel: LiveChannel, step: Step): Promise<unknown> {
    const { splicer } = this.#parts;
    const { feeratePerKw } = step;
    if (step.kind === 'replace') return splicer.splice(channel, { kind: 'replace', feeratePerKw });
    const output = { script: this.#scriptFor(`splice-${channel.index}`), amountSat: step.amountSat };
    return splicer.splice(channel, { kind: 'out', output, feeratePerKw });
  }

  #scriptFor(purpose: string): Uint8Array {
    const script = this.#parts.wallet.cold.scriptFor(purpose);
    if (script === undefined) throw new TypeError('expected a descriptor beside the rule');
    return script;
  }

  #pauseOf(channel: LiveChannel | undefined): string | undefined {
    const pause = this.#pauses.get(channel?.index);
    if (pause === undefined || pause.untilHeight <= this.#height) return undefined;
    return `the next attempt is at block ${pause.untilHeight} (${pause.reason})`;
  }

  #watch(planner: MovePlanner, waitsFor: readonly string[]): void {
    const { alarms } = this.#parts;
    const isDone = planner.excessSat() <= 0n && waitingMoves(this.#parts).length === 0;
    this.#sinceHeight = isDone ? undefined : (this.#sinceHeight ?? this.#height);
    const blocks = this.#height - (this.#sinceHeight ?? this.#height);
    if (blocks < ALARM_BLOCKS) return alarms.clear('cold_waiting', 'rule');
    const message =
      `hot funds have exceeded cold.keep_hot_sat for ${blocks} blocks, and the cold storage rule waits for ` +
      `${waitsFor[0] ?? 'its next move'}`;
    alarms.raise('cold_waiting', 'rule', { message });
  }
}
