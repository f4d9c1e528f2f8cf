import { RunnelError } from '../../../protocols/errors.ts';
import { maxOf, minOf, type Sat } from '../../../protocols/units.ts';
import type { CoreParts } from '../../api/core-parts.ts';
import type { Chain } from '../../bitcoin/chain/chain.ts';
import { feeFor, INPUT_WEIGHT, transactionWeight } from '../../bitcoin/wallet/coin-selection.ts';
import { formatSat } from '../../common/amounts.ts';
import { perVbyte } from '../../common/feerates.ts';
import { nameOf } from '../../lightning/chain/onchain-resolver.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { hotMoneyAfterMoves, openChannels, waitingMoves, type Move } from './hot-money.ts';
import type { ColdRule } from './settings.ts';

export interface PlannerParts extends Omit<CoreParts, 'alarms'> {
  readonly chain: Chain;
  /** Says why a channel must stay as large as it is, if its peer has paid for that. */
  readonly leaseOf: (channel: LiveChannel) => string | undefined;
}

/** A new move, or a higher fee for one that waits. Without a channel it is one of the wallet. */
export type Step = { readonly channel: LiveChannel | undefined; readonly feeratePerKw: number } & (
  | { readonly kind: 'move'; readonly amountSat: Sat }
  | { readonly kind: 'replace'; readonly move: Move }
);

/** The plan has the next step, if there is one, and a sentence for each thing that the rule waits for. */
export interface Plan {
  readonly step: Step | undefined;
  readonly waitsFor: readonly string[];
}

/** Says why the wallet or a channel is left alone for now, if it is. */
export type Pauses = (channel: LiveChannel | undefined) => string | undefined;

/** A move is in no hurry. It pays for a block within two hours, and is replaced if that time has passed. */
export const TARGET_BLOCKS = 12;
/** A splice can be replaced only ten times, so each replacement pays this much more. */
const GROWTH = 1.5;
/** A channel keeps this much beyond its reserve, so that as the opener it can pay for the HTLCs of further sales. */
const CHANNEL_MARGIN_SAT = 20_000n;
/** One move spends at most this many coins, far below what nodes relay. */
const MAX_COINS = 500;

export const sourceName = (channel: LiveChannel | undefined): string =>
  channel === undefined ? 'the wallet' : `channel ${nameOf(channel)}`;

/** Decides what the rule does next, and changes nothing. */
export class MovePlanner {
  readonly #parts: PlannerParts;
  readonly #rule: ColdRule;
  readonly #pauses: Pauses;

  constructor(parts: PlannerParts, rule: ColdRule, pauses: Pauses) {
    this.#parts = parts;
    this.#rule = rule;
    this.#pauses = pauses;
  }

  /** Returns by how much the hot money will exceed the limit after the waiting moves. It is negative below the limit. */
  excessSat(): Sat {
    const { walletSat, channelsSat } = hotMoneyAfterMoves(this.#parts);
    return walletSat + channelsSat - this.#rule.keepHotSat;
  }

  /** Rejects as the chain does. */
  async plan(): Promise<Plan> {
    const { chain } = this.#parts;
    const { keepHotSat } = this.#rule;
    const isIdle = this.excessSat() <= 0n && waitingMoves(this.#parts).length === 0;
    const estimate = isIdle ? 0 : Math.max(await chain.feeratePerKw(TARGET_BLOCKS), await chain.floorFeeratePerKw());
    const moves = waitingMoves(this.#parts);
    const outcomes = moves.map((move) => this.#replacement(move, estimate));
    if (this.excessSat() > 0n) outcomes.push(...this.#newMoves(moves, estimate));
    else if (moves.length === 0) outcomes.push(`hot funds to exceed ${formatSat(keepHotSat)}`);
    return {
      step: outcomes.find((outcome) => typeof outcome !== 'string'),
      waitsFor: outcomes.filter((outcome) => typeof outcome === 'string'),
    };
  }

  #replacement(move: Move, estimate: number): Step | string {
    const { channel, txid, sinceHeight, leastFeeratePerKw } = move;
    const { maxFeeratePerKw } = this.#rule;
    const waiting = `${txid} to confirm, at ${perVbyte(move.feeratePerKw)}`;
    if (leastFeeratePerKw > maxFeeratePerKw) return `${waiting}: the fee limit allows no RBF attempt`;
    // The wallet would raise the fee of that other transaction instead, and so change one of the owner's.
    if (channel === undefined && this.#parts.wallet.isBuiltOn(txid))
      return `${waiting}, which cannot be replaced, since another transaction spends its change`;
    const dueHeight = sinceHeight + TARGET_BLOCKS;
    if ((this.#parts.wallet.tipHeight() ?? 0) < dueHeight)
      return `${waiting}: it will be fee-bumped by RBF at block ${dueHeight}`;
    const wanted = Math.max(estimate, leastFeeratePerKw, Math.ceil(move.feeratePerKw * GROWTH));
    const feeratePerKw = Math.min(wanted, maxFeeratePerKw);
    const obstacle =
      this.#pauses(channel) ??
      (channel && refusalOf(() => this.#parts.splicer.preview(channel, { kind: 'replace', feeratePerKw })));
    if (obstacle !== undefined) return `${waiting}, which cannot be replaced now: ${obstacle}`;
    return { kind: 'replace', channel, move, feeratePerKw };
  }

  /** The wallet comes first, since its coins are of no use for payments. The channel with the most follows. */
  #newMoves(moves: readonly Move[], feeratePerKw: number): (Step | string)[] {
    const { maxFeeratePerKw, minMoveSat } = this.#rule;
    if (feeratePerKw > maxFeeratePerKw)
      return [`feerates to fall from ${perVbyte(feeratePerKw)} to ${perVbyte(maxFeeratePerKw)}`];
    const { script = new Uint8Array() } = this.#parts.wallet.cold.next() ?? {};
    const wantedSat = maxOf(this.excessSat(), minMoveSat);
    const channels = openChannels(this.#parts)
      .map((channel) => ({ channel, spareSat: this.#spareOfChannel(channel, script) }))
      .sort((a, b) => Number(b.spareSat - a.spareSat));
    const sources = [{ channel: undefined, spareSat: this.#spareOfWallet(script) }, ...channels];
    return sources
      .filter(({ channel }) => !moves.some((move) => move.channel === channel))
      .map(({ channel, spareSat }): Step | string => {
        const name = sourceName(channel);
        if (spareSat < minMoveSat)
          return `${name} to have ${formatSat(minMoveSat)} to spare: it has ${formatSat(maxOf(spareSat, 0n))}`;
        const amountSat = minOf(wantedSat, spareSat);
        const obstacle = this.#pauses(channel) ?? this.#obstacle(channel, { script, amountSat }, feeratePerKw);
        return obstacle === undefined ? { kind: 'move', channel, amountSat, feeratePerKw } : `${name}: ${obstacle}`;
      });
  }

  /** Both sources keep enough for the fee of a replacement at the limit. */
  #spareOfChannel(channel: LiveChannel, script: Uint8Array): Sat {
    return this.#parts.splicer.maxSpliceOutSat(channel, script, this.#rule.maxFeeratePerKw) - CHANNEL_MARGIN_SAT;
  }

  #spareOfWallet(script: Uint8Array): Sat {
    const { wallet } = this.#parts;
    const { maxFeeratePerKw, keepWalletSat } = this.#rule;
    const inputSat = feeFor(INPUT_WEIGHT, maxFeeratePerKw);
    const coins = wallet
      .listUnspent()
      .filter(
        ({ confirmations, reserved, frozen, amountSat }) =>
          confirmations > 0 && !reserved && !frozen && amountSat > inputSat,
      )
      .sort((a, b) => Number(b.amountSat - a.amountSat))
      .slice(0, MAX_COINS);
    const coinsSat = coins.reduce((sum, { amountSat }) => sum + amountSat, 0n);
    // The wallet may divide its change into three coins.
    const weight = transactionWeight(coins.length, [script.length, ...Array<number>(3).fill(wallet.changeLength)]);
    const keptSat = maxOf(keepWalletSat, wallet.feeReserve().neededSat);
    return minOf(coinsSat, wallet.balance().confirmedSat) - keptSat - feeFor(weight, maxFeeratePerKw);
  }

  #obstacle(
    channel: LiveChannel | undefined,
    output: { readonly script: Uint8Array; readonly amountSat: Sat },
    feeratePerKw: number,
  ): string | undefined {
    const { wallet, splicer, reserve, channels, leaseOf } = this.#parts;
    if (channel !== undefined)
      return leaseOf(channel) ?? refusalOf(() => splicer.preview(channel, { kind: 'out', output, feeratePerKw }));
    // Unconfirmed change cannot fund an anchor's CPFP transaction, and a move may take long to confirm.
    const isForced = [...channels.all()].some(({ awaitsCommitment }) => awaitsCommitment);
    if (!isForced && reserve.inFlightSat() === 0n) return undefined;
    return refusalOf(() =>
      wallet.dryRun(() => {
        wallet.fundTransaction({ outputs: [output], feeratePerKw, reference: 'cold' });
        const { availableSat, neededSat } = wallet.feeReserve();
        if (availableSat < neededSat)
          throw new RunnelError('fee_reserve', 'HTLCs or a force close may need its UTXOs for fees now');
      }),
    );
  }
}

function refusalOf(attempt: () => unknown): string | undefined {
  try {
    attempt();
    return undefined;
  } catch (error) {
    if (error instanceof RunnelError) return error.message;
    throw error;
  }
}
