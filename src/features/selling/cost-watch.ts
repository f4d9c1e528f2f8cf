import { Transaction } from 'bitcoinjs-lib';
import { ANCHOR_SAT } from '../../../machines/commitment/fees.ts';
import type { SaleCosts, SaleFunding } from '../../../machines/liquidity/sale.ts';
import type { Sat } from '../../../protocols/units.ts';
import { shownLive } from '../../api/answers/channels/shown-channel.ts';
import type { Here } from '../../api/answers/closing/closing-view.ts';
import { hereOf, pendingOf } from '../../api/answers/closing/pending-api.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import type { Selling } from './context.ts';

type CloseCosts = Pick<SaleCosts, 'closeFeesSat' | 'lostSat'>;

/** The opener pays for the anchors of a commitment. One that our child has spent is in that child's fee. */
function anchorsSat({ data: { ending, fundingSpend, outputs } }: LiveChannel): Sat {
  if (ending === undefined || fundingSpend === undefined) return 0n;
  const all = Transaction.fromBuffer(fundingSpend.transaction).outs.filter(({ value }) => value === ANCHOR_SAT);
  const spent = outputs.filter(({ kind, spend }) => kind === 'anchor' && spend?.by === 'us');
  return BigInt(all.length - spent.length) * ANCHOR_SAT;
}

/** Tells each sale what its channel has really cost on chain. The figures of a close are those of `runnel pending`. */
export class CostWatch {
  readonly #selling: Selling;
  /** Computing a close's costs reads the wallet's whole history, so they are kept until the chain changes them. */
  readonly #known = new WeakMap<LiveChannel, { readonly spends: string; readonly costs: CloseCosts }>();

  constructor(selling: Selling) {
    this.#selling = selling;
  }

  /** Must be called within a turn. */
  review(): void {
    const { sales, channels, feed } = this.#selling;
    const node = { ...this.#selling, height: feed.height };
    const here = hereOf(node);
    for (const { id, funding, channelIndex = -1, costs = [] } of sales.live()) {
      const channel = channels.get(channelIndex);
      if (channel === undefined || funding === undefined) continue;
      const { childFeeSat = 0n, closeFeesSat, lostSat = 0n } = costs.at(-1) ?? {};
      const now = {
        childFeeSat: this.#childFeeSat(channel, funding) ?? childFeeSat,
        ...this.#closeCosts(channel, here),
      };
      if (now.childFeeSat !== childFeeSat || now.closeFeesSat !== closeFeesSat || now.lostSat !== lostSat)
        sales.send(id, { type: 'costsChanged', ...now });
    }
  }

  /** Returns the channel's share of the child that pays for its funding, or undefined once that cannot change. */
  #childFeeSat({ data }: LiveChannel, { outpoint }: SaleFunding): Sat | undefined {
    const { sales, wallet, feed, options } = this.#selling;
    const depth = feed.height - (data.confirmation?.blockHeight ?? Infinity);
    if (depth >= options.channelPolicy.irrevocableDepth) return undefined;
    const [txid = ''] = outpoint.split(':');
    const feeSat = wallet.childFeeSat(txid);
    if (feeSat === 0n) return 0n;
    return feeSat / BigInt(sales.live().filter(({ funding }) => funding?.outpoint.startsWith(txid)).length);
  }

  #closeCosts(channel: LiveChannel, here: Here): CloseCosts {
    const { fundingSpend, outputs } = channel.data;
    if (fundingSpend === undefined) return { closeFeesSat: undefined, lostSat: 0n };
    const spends = [fundingSpend, ...outputs.map(({ spend }) => spend)].map((each) => each?.blockHeight).join();
    const known = this.#known.get(channel);
    if (known?.spends === spends) return known.costs;
    const node = { ...this.#selling, height: here.height };
    const { view, fees } = pendingOf(node, shownLive(node, channel), here);
    const { sweepFeesSat = 0n, lostSat } = view.totals;
    const closeFeesSat = (fees.get(view.closing?.txid ?? '') ?? 0n) + sweepFeesSat + anchorsSat(channel);
    const costs = { closeFeesSat, lostSat };
    this.#known.set(channel, { spends, costs });
    return costs;
  }
}
