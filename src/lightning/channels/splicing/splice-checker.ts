import { matchesState } from 'xstate';
import {
  coinFault,
  dueCheck,
  PLAUSIBLE_TARGET_BLOCKS,
  termsFault,
} from '../../../../machines/channel/splice/confirmable.ts';
import { spliceNamed } from '../../../../machines/channel/splice/fundings.ts';
import type { SpliceCheck, SpliceConstruction } from '../../../../machines/channel/splice/splice-data.ts';
import type { Fault } from '../../../../machines/interactive/rules.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import type { NodeId } from '../../../../protocols/units.ts';
import type { Chain } from '../../../bitcoin/chain/chain.ts';
import type { Logger } from '../../../common/logging.ts';
import type { Dispatcher } from '../../../common/runtime/dispatcher.ts';
import { estimateFor } from '../../fees/feerates.ts';
import type { RiskAccount } from '../../risk/risk-account.ts';
import type { ChannelManager } from '../channel-manager.ts';
import type { LiveChannel } from '../live-channel.ts';

export interface SpliceCheckerOptions {
  readonly channels: Pick<ChannelManager, 'get'>;
  readonly dispatcher: Pick<Dispatcher, 'inTurn'>;
  readonly risk: Pick<RiskAccount, 'spliceFault'>;
  readonly chain: Chain;
  readonly logger: Pick<Logger, 'debug'>;
  /** Only these peers may splice. Without a list, all may. */
  readonly splicePeers?: readonly NodeId[] | undefined;
}

/**
 * Approves or declines the terms of a peer's splice, and each coin that it brings, while the channel waits in the state
 * `checking`. The rules are in machines/channel/splice/confirmable.ts.
 */
export class SpliceChecker {
  readonly #options: SpliceCheckerOptions;
  readonly #asked = new WeakSet<SpliceConstruction>();

  constructor(options: SpliceCheckerOptions) {
    this.#options = options;
  }

  /** Must be called when a turn that changed the channel is on disk. */
  changed(channel: LiveChannel): void {
    const { spliceConstruction: construction } = channel.data;
    if (construction === undefined || this.#asked.has(construction)) return;
    const check = dueCheck(channel.data);
    if (check === undefined || !matchesState({ negotiating: 'checking' }, channel.value.funding ?? 'single')) return;
    this.#asked.add(construction);
    // Without an answer the pause ends after its minute, and the attempt with it.
    this.#answer(channel, construction, check).catch((error: unknown) =>
      this.#options.logger.debug({ err: error }, "the peer's splice got no answer"),
    );
  }

  async #answer(channel: LiveChannel, construction: SpliceConstruction, check: SpliceCheck): Promise<void> {
    const { channels, dispatcher, risk, logger } = this.#options;
    const { index: channelIndex } = channel;
    const chainFault =
      this.#peerFault(channel) ??
      (await this.#chainFault(channel, check).catch((error: unknown) => {
        logger.debug({ err: error }, "the chain gave no answer about the peer's splice");
        return 'this node cannot reach its Bitcoin backend to check the splice: try again later';
      }));
    await dispatcher.inTurn((turn) => {
      const present = channels.get(channelIndex);
      if (present?.data.spliceConstruction !== construction) return;
      const reason = chainFault ?? (check.coin === undefined ? risk.spliceFault(present) : undefined);
      const event =
        reason === undefined
          ? ({ type: 'spliceApproved', ...check } as const)
          : ({ type: 'abortSplice', reason } as const);
      turn.dispatch({ to: 'channel', channelIndex, event });
    });
  }

  #peerFault({ nodeId }: LiveChannel): Fault {
    if (this.#options.splicePeers?.includes(nodeId) !== false) return undefined;
    return 'this node takes splices only from the peers in its setting channel.splice_peers: ask its owner to add you';
  }

  async #chainFault(channel: LiveChannel, check: SpliceCheck): Promise<Fault> {
    const { chain } = this.#options;
    if (check.coin === undefined) {
      return termsFault(check, {
        blockHeight: (await chain.tip()).height,
        floorFeeratePerKw: await chain.floorFeeratePerKw(),
        estimatePerKw: await estimateFor(chain, PLAUSIBLE_TARGET_BLOCKS),
      });
    }
    // A light node knows no unspent outputs.
    if (chain.light !== undefined) return undefined;
    const { outputIndex } = check.coin;
    const txid = displayTxid(check.coin.txid);
    const output = await chain.unspentOutput(txid, outputIndex);
    // The backend takes a coin for spent while its mempool holds the attempt that is to be replaced.
    const [spender] = output === undefined ? await chain.mempoolSpends([{ txid, outputIndex }]) : [];
    if (spender !== undefined && spliceNamed(channel.data, spender.getHash()) !== undefined) return undefined;
    return coinFault(`${txid}:${outputIndex}`, output);
  }
}
