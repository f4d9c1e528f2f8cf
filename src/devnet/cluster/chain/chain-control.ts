/** Does the commands for chain and time. It needs only bitcoind's RPC, so it serves a cluster and a mesh in one process. */
import type { z } from 'zod';
import { ApiError } from '../../../api/api-error.ts';
import { satToBtc } from '../../../bitcoin/chain/amounts.ts';
import type { ChainRpc } from '../../../bitcoin/chain/chain.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { ChainKind } from '../choices.ts';
import { heightOf, mempoolOf } from './blocks.ts';
import { COINBASE_MATURITY, payFromFaucet } from './faucet.ts';
import { isAddress, type ChainRules, type ChainStatus, type faucetInput } from './inputs.ts';
import { feeratePerKwOf, type Miner } from './miner.ts';

const MEMPOOL_POLL_MS = 200;
/** Nobody asks for more confirmations: BOLT 7, "The announcement_signatures Message". */
const BLOCKS_FOR_WAITING = 6;

export interface ChainControlOptions {
  readonly chain: {
    readonly kind: ChainKind;
    readonly rpc: ChainRpc;
    readonly miner: Miner;
    readonly warpedSeconds: number;
  };
  readonly clock: Clock;
  /** Returns a new address of the node with this name. */
  readonly addressOf: (name: string) => Promise<string>;
  /** Moves the clocks of all nodes and of the chain forward. */
  readonly warp: (seconds: number) => Promise<void>;
  /** Runs a warp once other work has ended, which may need the chain until then. */
  readonly aroundWarp?: (work: () => Promise<void>) => Promise<void>;
  /** The mempool is looked at this often for a transaction that waits. */
  readonly pollMs?: number;
  /** Called if automatic mining fails. It goes on nevertheless. */
  readonly onError: (error: unknown) => void;
}

export class ChainControl {
  readonly #options: ChainControlOptions;
  #autoMine: ChainRules['autoMine'] = { everySeconds: 0, whenWaiting: false };
  #fees: ChainRules['fees'] = {};
  #timers: (() => void)[] = [];
  /** Resolves when the last command, and all before it, are done. */
  #done: Promise<unknown> = Promise.resolve();

  constructor(options: ChainControlOptions) {
    this.#options = options;
  }

  get rules(): ChainRules {
    const { miner, warpedSeconds } = this.#options.chain;
    const withheld = [...miner.withheld].map(([txid, untilHeight]) => ({ txid, untilHeight }));
    return { autoMine: this.#autoMine, fees: this.#fees, withheld, warpedSeconds };
  }

  async status(): Promise<ChainStatus> {
    const { kind, rpc, miner } = this.#options.chain;
    const [height, waiting] = [await heightOf(rpc), await mempoolOf(rpc)];
    const next = new Set(miner.choose(waiting, height + 1));
    const mempool = waiting.map(({ txid, ...paid }) => ({
      txid,
      feeratePerKw: feeratePerKwOf(paid),
      isInNextBlock: next.has(txid),
    }));
    return { kind, height, mempool, ...this.rules };
  }

  mine(blocks: number): Promise<void> {
    return this.alone(() => this.#options.chain.miner.mine(blocks));
  }

  autoMine(how: ChainRules['autoMine']): void {
    this.close();
    this.#autoMine = how;
    const { rpc, miner } = this.#options.chain;
    if (how.everySeconds > 0) this.#repeat(how.everySeconds * 1_000, () => miner.mine(1));
    if (!how.whenWaiting) return;
    this.#repeat(this.#options.pollMs ?? MEMPOOL_POLL_MS, async () => {
      const waiting = await mempoolOf(rpc);
      if (waiting.length === 0 || miner.choose(waiting, (await heightOf(rpc)) + 1).length === 0) return;
      await miner.mine(BLOCKS_FOR_WAITING);
    });
  }

  /** Returns the txid of the payment. It pays whatever a fee spike asks for. */
  async faucet({ to, amountSat, confirm }: z.output<typeof faucetInput>): Promise<string> {
    const { chain, addressOf } = this.#options;
    const address = isAddress(to) ? to : await addressOf(to);
    return this.alone(async () => {
      // A cluster that began without channels has a chain so short that no reward can be spent yet.
      await chain.miner.mine(COINBASE_MATURITY - (await heightOf(chain.rpc)));
      const asked = Math.max(this.#fees.miners ?? 0, this.#fees.minimum ?? 0);
      const [txid = ''] = await payFromFaucet(chain.rpc, [{ address, amountSat }], asked === 0 ? undefined : asked);
      if (confirm) await chain.miner.mine(1);
      return txid;
    });
  }

  reorg(depth: number): Promise<void> {
    const { rpc, miner } = this.#options.chain;
    return this.alone(async () => {
      const height = await heightOf(rpc);
      if (depth > height) throw new ApiError('refused', 'reorg_too_deep', `the chain has only ${height} blocks`);
      await miner.reorg(depth);
    });
  }

  fees(fees: ChainRules['fees']): Promise<void> {
    return this.alone(() => this.#setFees(fees));
  }

  withhold(txid: string, blocks: number): Promise<void> {
    const { rpc, miner } = this.#options.chain;
    return this.alone(async () => {
      if (blocks === 0) miner.withheld.delete(txid);
      else miner.withheld.set(txid, (await heightOf(rpc)) + blocks);
    });
  }

  /** One block follows the warp, since nodes do not trust a chain whose last block is old. */
  warp(seconds: number): Promise<void> {
    const { warp, aroundWarp = (work) => work(), chain } = this.#options;
    return aroundWarp(() =>
      this.alone(async () => {
        await warp(seconds);
        await this.#setFees(this.#fees);
        await chain.miner.mine(1);
      }),
    );
  }

  /** Sets all rules but the time, as after a revert. Call it within `alone`. */
  async restore({ autoMine, fees, withheld }: ChainRules): Promise<void> {
    const { miner } = this.#options.chain;
    miner.withheld.clear();
    for (const { txid, untilHeight } of withheld) miner.withheld.set(txid, untilHeight);
    this.autoMine(autoMine);
    await this.#setFees(fees);
  }

  /** Ends a fee spike, and lets withheld transactions into the next block. */
  mend(): Promise<void> {
    return this.alone(() => {
      this.#options.chain.miner.withheld.clear();
      return this.#setFees({});
    });
  }

  /** Runs `task` after all earlier commands. No other command runs meanwhile, and no block is mined automatically. */
  alone<Result>(task: () => Promise<Result>): Promise<Result> {
    const done = this.#done.then(task);
    this.#done = done.catch(() => {});
    return done;
  }

  /** Ends the timers of automatic mining. */
  close(): void {
    for (const cancel of this.#timers.splice(0)) cancel();
  }

  async #setFees(fees: ChainRules['fees']): Promise<void> {
    const { kind, rpc, miner } = this.#options.chain;
    const { miners = 0, minimum = 0, estimate = 0 } = fees;
    const btcPerKvb = (feeratePerKw: number): number => satToBtc(4n * BigInt(feeratePerKw));
    if (kind === 'embedded') await rpc.call('setmockfees', [btcPerKvb(minimum), btcPerKvb(estimate)]);
    else if (minimum > 0 || estimate > 0) {
      const why = 'a bitcoind derives the minimum of its mempool and its estimates from real transactions';
      throw new ApiError('refused', 'not_on_bitcoind', why, {
        hint: "set only the miners' minimum feerate, or use the embedded chain",
      });
    }
    miner.leastFeeratePerKw = miners;
    this.#fees = fees;
  }

  /** Runs `task` again and again, with this pause after each run. */
  #repeat(pauseMs: number, task: () => Promise<void>): void {
    const { clock, onError } = this.#options;
    let isOn = true;
    let cancel = (): void => {};
    const wait = (): void => {
      if (!isOn) return;
      cancel = clock.setTimer(pauseMs, () => {
        void this.alone(async () => (isOn ? task() : undefined))
          .catch(onError)
          .then(wait);
      });
    };
    wait();
    this.#timers.push(() => {
      isOn = false;
      cancel();
    });
  }
}
