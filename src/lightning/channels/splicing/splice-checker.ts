import { matchesState } from 'xstate';
import type { Funding } from '../../../../machines/channel/data.ts';
import type { ExternalChannelEvent, Refusal } from '../../../../machines/channel/events.ts';
import {
  attemptName,
  attemptsOf,
  attemptWithTxid,
  isDualFundingPending,
} from '../../../../machines/channel/splice/attempts.ts';
import {
  peerInputFault,
  dueCheck,
  PLAUSIBLE_TARGET_BLOCKS,
  termsFault,
  type ChainView,
} from '../../../../machines/channel/splice/confirmable.ts';
import type { SpliceCheck, SpliceConstruction } from '../../../../machines/channel/splice/splice-data.ts';
import { isSameOutpoint } from '../../../../machines/interactive/construction.ts';
import type { Fault } from '../../../../machines/interactive/rules.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import type { NodeId } from '../../../../protocols/units.ts';
import { peerText, type PeerText } from '../../../../protocols/wire/peer-text.ts';
import type { Chain } from '../../../bitcoin/chain/chain.ts';
import { WalletError } from '../../../bitcoin/wallet/errors.ts';
import type { Logger } from '../../../common/logging.ts';
import type { Dispatcher } from '../../../common/runtime/dispatcher.ts';
import { estimateFor } from '../../fees/feerates.ts';
import type { RiskAccount } from '../../risk/risk-account.ts';
import type { ChannelManager } from '../channel-manager.ts';
import type { LiveChannel } from '../live-channel.ts';
import type { Contributions } from '../opening/contributions.ts';
import { SpliceError } from './own-utxos.ts';

type Approval = Extract<ExternalChannelEvent, { type: 'spliceApproved' }>;

/** The full reason names the owner's limits on risk. */
const OVER_RISK = peerText`this node has too much money at risk for a splice: try again when the HTLCs are resolved`;

export interface SpliceCheckerOptions {
  readonly channels: Pick<ChannelManager, 'all' | 'get'>;
  readonly dispatcher: Pick<Dispatcher, 'inTurn'>;
  readonly risk: Pick<RiskAccount, 'spliceFault'>;
  readonly ownParts: Pick<Contributions, 'partOf'>;
  readonly chain: Chain;
  readonly logger: Pick<Logger, 'debug'>;
  /** The peers that may initiate a splice. If undefined, any peer may. */
  readonly splicePeers?: readonly NodeId[] | undefined;
}

/**
 * Validates a splice or dual-funded open: first its terms, and then each input that the peer adds. The channel waits
 * for each result in the `checking` state. The rules are in machines/channel/splice/confirmable.ts.
 */
export class SpliceChecker {
  readonly #options: SpliceCheckerOptions;
  readonly #asked = new WeakSet<SpliceConstruction>();

  constructor(options: SpliceCheckerOptions) {
    this.#options = options;
  }

  /** Call this for each channel that a turn changed, once the turn is on disk. */
  changed(channel: LiveChannel): void {
    const { spliceConstruction: construction } = channel.data;
    if (construction === undefined || this.#asked.has(construction)) return;
    const check = dueCheck(channel.data);
    if (check === undefined || !matchesState({ negotiating: 'checking' }, channel.value.funding ?? 'single')) return;
    this.#asked.add(construction);
    // If we cannot deliver a result to the channel, just log the error. The quiescence timeout aborts the attempt after
    // a minute.
    this.#answer(channel, construction, check).catch((error: unknown) =>
      this.#options.logger.debug({ err: error }, "could not respond to the peer's splice"),
    );
  }

  async #answer(channel: LiveChannel, construction: SpliceConstruction, check: SpliceCheck): Promise<void> {
    const { channels, dispatcher, risk, logger } = this.#options;
    const { index: channelIndex } = channel;
    const outcome = await this.#approve(channel, check).catch((error: unknown): Refusal | PeerText => {
      if (error instanceof SpliceError || error instanceof WalletError) return { reason: error.message };
      logger.debug({ err: error }, "could not check the peer's splice with the chain backend");
      return peerText`this node cannot reach its Bitcoin backend to check the ${attemptName(channel.data)}: try again later`;
    });
    await dispatcher.inTurn((turn) => {
      const present = channels.get(channelIndex);
      if (present?.data.spliceConstruction !== construction) return;
      const isTerms = check.coin === undefined;
      const isOpening = isDualFundingPending(present.data);
      const exposure = isTerms && !isOpening ? risk.spliceFault(present) : undefined;
      const result =
        typeof outcome === 'string'
          ? { reason: outcome, peerText: outcome }
          : 'type' in outcome && exposure !== undefined
            ? { reason: exposure, peerText: OVER_RISK }
            : outcome;
      // If a dual-funded open has not yet reached interactive transaction construction, the peer expects `error` rather
      // than `tx_abort`. The `fundingUnavailable` event makes the channel send `error`.
      const type = isTerms && isOpening && attemptsOf(present.data).length === 0 ? 'fundingUnavailable' : 'abortSplice';
      turn.dispatch({ to: 'channel', channelIndex, event: 'type' in result ? result : { type, ...result } });
    });
  }

  /** Returns the approval event, or the rule that the peer has broken. Rejects if our own wallet or backend fails. */
  async #approve(channel: LiveChannel, check: SpliceCheck): Promise<Approval | PeerText> {
    const approval = { type: 'spliceApproved', ...check } as const;
    const { coin } = check;
    const isOpening = isDualFundingPending(channel.data);
    if (isOpening && coin === undefined) {
      const part = await this.#options.ownParts.partOf(channel, check, await this.#chainView());
      return typeof part === 'string' ? part : { ...approval, part };
    }
    const fault =
      (isOpening ? this.#mergerFault(channel, coin) : this.#peerFault(channel)) ??
      (coin === undefined ? termsFault(check, await this.#chainView()) : await this.#peerInputFault(channel, coin));
    return fault ?? approval;
  }

  #peerFault({ nodeId }: LiveChannel): Fault {
    if (this.#options.splicePeers?.includes(nodeId) !== false) return undefined;
    return peerText`this node accepts splices only from the peers in its setting channel.splice_peers: ask its owner to add you`;
  }

  /**
   * Stops a peer from merging two of our dual-funded opens into one transaction. The two opens may use the same change
   * address. The peer could then include only one of our two change outputs in the merged transaction, and steal the
   * value of the other output.
   *
   * To merge the opens, the peer has to take a UTXO that we contributed to the first open, and add that UTXO to the
   * second open as if it were the peer's own. We therefore reject the peer's input if we have contributed the same UTXO
   * to a pending dual-funded open. We do not reject the other UTXOs in our wallet, because the peer could use the
   * rejections to probe which UTXOs are ours.
   */
  #mergerFault({ data: { spliceRequest } }: LiveChannel, coin: Funding | undefined): Fault {
    if ((spliceRequest?.contribution.inputs.length ?? 0) === 0) return undefined;
    const isOurs = [...this.#options.channels.all()]
      .flatMap(({ data }) => (isDualFundingPending(data) ? [data.spliceRequest, ...attemptsOf(data)] : []))
      .some((part) => part?.contribution.inputs.some((each) => isSameOutpoint(each, coin)));
    return isOurs
      ? peerText`expected no UTXO of this node among your inputs: make one transaction for each channel`
      : undefined;
  }

  async #chainView(): Promise<ChainView> {
    const { chain } = this.#options;
    return {
      blockHeight: (await chain.tip()).height,
      floorFeeratePerKw: await chain.floorFeeratePerKw(),
      estimatePerKw: await estimateFor(chain, PLAUSIBLE_TARGET_BLOCKS),
    };
  }

  async #peerInputFault(channel: LiveChannel, coin: Funding): Promise<Fault> {
    const { chain } = this.#options;
    // Skip this check on a light node, which has no UTXO set in which to look up the peer's input.
    if (chain.light !== undefined) return undefined;
    const { outputIndex } = coin;
    const txid = displayTxid(coin.txid);
    const output = await chain.unspentOutput(txid, outputIndex);
    // If the peer reuses an input in an RBF attempt, an earlier attempt in the mempool may already spend that UTXO. The
    // chain backend then reports the UTXO as spent, but we still accept the input.
    const [spender] = output === undefined ? await chain.mempoolSpends([{ txid, outputIndex }]) : [];
    if (spender !== undefined && attemptWithTxid(channel.data, spender.getHash()) !== undefined) return undefined;
    return peerInputFault(coin, output);
  }
}
