import { Transaction } from 'bitcoinjs-lib';
import { spendOfCheaters, type ClientBreachData } from '../../../../machines/tower/client-breach.machine.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import type { BlockRef } from '../../../bitcoin/chain/chain.ts';
import { Broadcaster, type Offer } from '../../../bitcoin/sweep/broadcaster.ts';
import { wantedFeerate, type FeeEstimates } from '../../../bitcoin/sweep/fee-policy.ts';
import { FeeSource } from '../../../bitcoin/sweep/fee-source.ts';
import { RoundAlarms } from '../../../common/alarms/round-alarms.ts';
import { breachMessage, type Breach } from '../breach.ts';
import type { DoorOptions } from '../tower-options.ts';
import type { Match, Matches } from './matches.ts';
import type { SeenCommitments } from './seen-commitments.ts';

export interface GuestBreach extends Breach {
  readonly invitationId: number;
}

/**
 * Gets the guests' justice transactions into blocks. A round opens some blobs of each commitment and then broadcasts, so
 * a flood of blobs for one commitment delays neither the clients nor the penalty for another.
 */
export class Punisher {
  readonly #options: DoorOptions;
  readonly #commitments: SeenCommitments;
  readonly #matches: Matches;
  readonly #fees: FeeSource;
  readonly #broadcaster: Broadcaster;
  readonly #alarms: RoundAlarms;
  /** The chain has been offered these transactions since this block came. */
  #offered = { tipHash: '', txids: new Set<string>() };
  #running: Promise<void> | undefined;
  #isDue = false;
  #isStopped = false;

  constructor(commitments: SeenCommitments, matches: Matches, options: DoorOptions) {
    const { chain, logger, alarms } = options;
    this.#options = options;
    this.#commitments = commitments;
    this.#matches = matches;
    this.#fees = new FeeSource(chain, logger);
    this.#broadcaster = new Broadcaster(chain, logger);
    // The number of a match is not that of a channel of a node in the same process.
    this.#alarms = new RoundAlarms({
      raise: (code, key, { message }) => alarms.raise(code, `guest-${key}`, { message }),
      clear: (code, key) => alarms.clear(code, `guest-${key}`),
    });
  }

  breaches(): GuestBreach[] {
    return this.#matches.list().map(breachOf);
  }

  /** Asks for a round. It begins after the present transaction, so a write may call this. */
  wake(): void {
    this.#isDue = true;
    this.#running ??= Promise.resolve().then(() => this.#run());
  }

  /** Resolves once nothing more will be written or broadcast. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#options.writes.flush();
    await this.#running;
  }

  /** While old blocks arrive there is nothing to offer yet: the next one may already hold a penalty. */
  async #run(): Promise<void> {
    const { follower, onFatal } = this.#options;
    try {
      while (this.#isDue && !this.#isStopped && follower.isCurrent && follower.tip !== undefined) {
        this.#isDue = false;
        await this.#openBlobs();
        await this.#offer(follower.tip);
      }
    } catch (error) {
      onFatal(error);
    }
    this.#running = undefined;
  }

  async #openBlobs(): Promise<void> {
    for (const id of this.#commitments.withUntriedBlobs()) {
      if (this.#isStopped) return;
      await this.#options.writes.write(() => this.#matches.openBlobs(id));
      this.#isDue = true;
    }
  }

  async #offer({ height, hash }: BlockRef): Promise<void> {
    const matches = this.#matches.list();
    for (const match of matches) this.#alarms.raise('breach_found', match.id, this.#alarmMessage(match));
    this.#alarms.settle();
    this.#broadcaster.keepOnly((name) => matches.some(({ id }) => `${id}` === name));
    if (!matches.some(({ state }) => state === 'found' || state === 'offered')) return;
    const estimates = await this.#fees.estimates(height);
    if (estimates === undefined || this.#isStopped) return;
    const offers = await this.#options.writes.write(() => this.#choose(estimates, height));
    if (this.#offered.tipHash !== hash) this.#offered = { tipHash: hash, txids: new Set() };
    for (const offer of offers) {
      const txid = offer.transaction.getId();
      if (this.#offered.txids.has(txid)) continue;
      if (this.#isStopped || !(await this.#broadcaster.offer([offer], height))) return;
      this.#offered.txids.add(txid);
    }
  }

  #choose(estimates: FeeEstimates, height: number): Offer[] {
    return this.#matches.list().flatMap((match) => {
      const feeratePerKw = feerateFor(match.data, estimates, height);
      const { effects } = this.#matches.step(match, { type: 'feerateKnown', feeratePerKw });
      return effects.map(({ justice }) => ({ name: `${match.id}`, transaction: Transaction.fromBuffer(justice.raw) }));
    });
  }

  #alarmMessage(match: Match): string {
    const { state, txid } = breachOf(match);
    const name = this.#options.invitations.byUse.find(({ id }) => id === match.invitationId)?.name;
    return `commitment ${txid} of a channel of client ${name}: ${breachMessage(state)}`;
  }
}

/** The feerate is the one that the sweeper would pay, capped by the client's most expensive transaction. */
function feerateFor(
  { height: sinceHeight, deadline, justices }: ClientBreachData,
  estimates: FeeEstimates,
  height: number,
): number {
  const max = justices.at(-1)?.feeratePerKw ?? 0;
  return wantedFeerate(estimates, { height, deadline, sinceHeight }, { max, maxForUrgency: max });
}

function breachOf({ invitationId, state, data }: Match): GuestBreach {
  const spend = spendOfCheaters(data, data.spends);
  const waiting = state === 'offered' && data.offered ? Transaction.fromBuffer(data.offered.raw).getHash() : undefined;
  const penalty = state === 'confirmed' ? spend?.txid : waiting;
  return {
    invitationId,
    state: state === 'confirmed' ? 'punished' : state === 'missed' ? 'missed' : 'punishing',
    txid: displayTxid(data.txid),
    height: data.height,
    amountSat: data.amountSat,
    penaltyTxids: penalty === undefined ? [] : [displayTxid(penalty)],
  };
}
