import { equals } from 'uint8arrays';
import { fundingOutput } from '../../../machines/commitment/funding.ts';
import { RunnelError } from '../../../protocols/errors.ts';
import { scidToParts } from '../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { DisplayTxid, NodeId } from '../../../protocols/units.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import type { Chain, UnspentOutput } from '../../bitcoin/chain/chain.ts';
import { BoundedMap } from '../../common/runtime/bounded-map.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { GossipLimits } from './limits.ts';
import { fundingKey, type LightGossip } from './unchecked.ts';

/**
 * Says what the chain shows to be wrong with an announcement.
 *
 * - `unconfirmed`: the output is not deep enough, or this node does not have its block yet; both may change
 * - `no_output`: the output was spent or never existed, in a block that is deep enough
 * - `wrong_output`: the output at that place pays to another script
 * - `chain_unavailable`: the chain did not answer
 */
export type FundingFault = 'unconfirmed' | 'no_output' | 'wrong_output' | 'chain_unavailable';
export type FundingOutput = UnspentOutput & { readonly txid: DisplayTxid };
/** A light node knows only this of the funding of another node's channel: see `fundingKey`. */
export type UncheckedFunding = { readonly key: DisplayTxid };

export interface FundingCheckOptions {
  readonly self: NodeId;
  readonly light?: LightGossip | undefined;
  readonly chain: Pick<Chain, 'outputAt' | 'tip'>;
  readonly clock: Clock;
  readonly limits: GossipLimits;
}

/** Remembers the output at a place where an announcement was wrong. The output is undefined if there is none. */
interface Found {
  readonly script: Uint8Array | undefined;
  readonly untilMs: number;
}

/**
 * Checks announcements against the chain. After a wrong announcement, the output at that place is remembered for a
 * while, so that the next wrong announcement of the same place causes no question to the chain.
 */
export class FundingCheck {
  readonly #options: FundingCheckOptions;
  readonly #found: BoundedMap<bigint, Found>;

  constructor(options: FundingCheckOptions) {
    this.#options = options;
    this.#found = new BoundedMap(options.limits.maxFalsePlaces);
  }

  /**
   * Returns the funding output of an announcement, or what is wrong with it. BOLT 7, "The `channel_announcement`
   * Message": the output at the short channel id must be the P2WSH of the two bitcoin keys, unspent, and
   * `minConfirmations` deep.
   */
  async check(
    announcement: MessageOf<'channel_announcement'>,
  ): Promise<FundingOutput | UncheckedFunding | FundingFault> {
    const {
      self,
      light,
      chain,
      limits: { minConfirmations },
    } = this.#options;
    const { shortChannelId, bitcoinKey1, bitcoinKey2 } = announcement;
    const { blockHeight, transactionIndex, outputIndex } = scidToParts(shortChannelId);
    const { scriptPubkey } = fundingOutput(bitcoinKey1, bitcoinKey2);
    const known = this.#remembered(shortChannelId);
    if (known !== undefined && !isFundedBy(known.script, scriptPubkey)) return faultOf(known.script);
    try {
      // The height is compared first. Otherwise each announcement of a future block would cause a search of the chain.
      const tip = await chain.tip();
      if (blockHeight + minConfirmations > tip.height + 1) return 'unconfirmed';
      if (light !== undefined) {
        const own = light.ownOutput(shortChannelId);
        if (own !== undefined)
          return isFundedBy(own.script, scriptPubkey)
            ? { ...own, confirmations: tip.height - blockHeight + 1 }
            : 'wrong_output';
        const isOfSelf = [announcement.nodeId1, announcement.nodeId2].some((nodeId) => hexOf(nodeId) === self);
        return isOfSelf ? 'no_output' : { key: fundingKey(scriptPubkey, outputIndex) };
      }
      const output = await chain.outputAt(blockHeight, transactionIndex, outputIndex);
      if (output === undefined || !isFundedBy(output.script, scriptPubkey)) {
        this.#remember(shortChannelId, output?.script);
        return faultOf(output?.script);
      }
      return output.confirmations < minConfirmations ? 'unconfirmed' : output;
    } catch (error) {
      if (error instanceof RunnelError) return 'chain_unavailable';
      throw error;
    }
  }

  /** Tells whether the chain had no output at that place a while ago, so that it need not be asked again. */
  isEmpty(shortChannelId: bigint): boolean {
    const known = this.#remembered(shortChannelId);
    return known !== undefined && known.script === undefined;
  }

  /** Forgets all places, since a reorg may change any of them. */
  forget(): void {
    this.#found.clear();
  }

  #remember(shortChannelId: bigint, script: Uint8Array | undefined): void {
    const { clock, limits } = this.#options;
    this.#found.set(shortChannelId, { script, untilMs: clock.now() + limits.falsePlaceMs });
  }

  #remembered(shortChannelId: bigint): Found | undefined {
    const { clock, limits } = this.#options;
    const known = this.#found.get(shortChannelId);
    const leftMs = (known?.untilMs ?? 0) - clock.now();
    // More time than the limit can only be left if the clock was set back.
    return leftMs > 0 && leftMs <= limits.falsePlaceMs ? known : undefined;
  }
}

function isFundedBy(script: Uint8Array | undefined, scriptPubkey: Uint8Array): boolean {
  return script !== undefined && equals(script, scriptPubkey);
}

function faultOf(script: Uint8Array | undefined): 'no_output' | 'wrong_output' {
  return script === undefined ? 'no_output' : 'wrong_output';
}
