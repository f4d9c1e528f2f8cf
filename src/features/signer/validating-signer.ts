/**
 * The validating signer: the half of a node that guards money, without its network and its payments. It runs the
 * production channels, chain feed, wallet and sweeper on a database and a chain backend of its own.
 */
import { defaultPolicy, type ChannelPolicy } from '../../../machines/channel/policy.ts';
import type { Answer, Request, Status } from '../../../protocols/signer/messages.ts';
import { MAX_MSAT, MAX_SATOSHIS, toMsat, toSatCeil } from '../../../protocols/units.ts';
import { persistentChain } from '../../bitcoin/chain/backend.ts';
import type { Chain } from '../../bitcoin/chain/chain.ts';
import { parseDescriptor } from '../../bitcoin/cold/descriptor.ts';
import type { Signer } from '../../bitcoin/keys/signer-api.ts';
import { claimSignerOf } from '../../bitcoin/sweep/claim-signer.ts';
import { FeeSource } from '../../bitcoin/sweep/fee-source.ts';
import { Sweeper } from '../../bitcoin/sweep/sweeper.ts';
import { RESTORE_GAP } from '../../bitcoin/wallet/restore-reach.ts';
import { Wallet } from '../../bitcoin/wallet/wallet.ts';
import { Alarms } from '../../common/alarms/alarms.ts';
import { DamagedRowsAlarm } from '../../common/alarms/damaged-rows-alarm.ts';
import type { Logger } from '../../common/logging.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { Dispatcher } from '../../common/runtime/dispatcher.ts';
import { atOnce } from '../../common/runtime/slices.ts';
import { Tasks } from '../../common/runtime/tasks.ts';
import { StorageError, type Database } from '../../common/storage/database.ts';
import { ChecksummedDatabase } from '../../common/storage/row-checksums/checksummed-database.ts';
import { decodeBackup } from '../../lightning/backup/backup-codec.ts';
import { planRestore, withoutAddresses } from '../../lightning/backup/restore.ts';
import { ChainFeed } from '../../lightning/chain/chain-feed.ts';
import { ChainFollower } from '../../lightning/chain/chain-follower.ts';
import { coldScriptOf } from '../../lightning/chain/cold-payouts.ts';
import { Funding, type FundingOptions } from '../../lightning/chain/funding.ts';
import { OnchainResolver } from '../../lightning/chain/onchain-resolver.ts';
import { penaltyScript } from '../../lightning/chain/penalty-script.ts';
import { SeenCommitments } from '../../lightning/chain/seen-commitments.ts';
import { checkChannels } from '../../lightning/channels/channel-check.ts';
import { ChannelManager } from '../../lightning/channels/channel-manager.ts';
import type { ChannelEffectHandlers } from '../../lightning/channels/channel-outbox.ts';
import { ChannelStore } from '../../lightning/channels/channel-store.ts';
import { FeeReserve } from '../../lightning/fees/fee-reserve.ts';
import { claimIncoming } from './commitments.ts';
import type { SignerContext } from './context.ts';
import { ChannelDriver } from './driver.ts';
import { SweepLimiter } from './enforcing.ts';
import { Feerates } from './feerates.ts';
import { Holdings } from './holdings.ts';
import { Ledger } from './ledger.ts';
import { WalletMover } from './lockout.ts';
import { splitBudgetSat } from './max-loss.ts';
import { highestIndexAt } from './opening.ts';
import { Openings } from './openings.ts';
import { DESCRIPTOR_GAP } from './pairing.ts';
import { RequestHandler } from './request-handler.ts';
import { Rules, type SignerPolicy } from './rules.ts';
import { SIGNER_CHECKSUMS } from './schema.ts';
import { SignerStore } from './store.ts';

export interface ValidatingSignerOptions {
  /** Must have been prepared by `SignerStore.create`. */
  readonly database: Database;
  readonly keys: Signer;
  readonly chain: Chain;
  readonly chainName: string;
  readonly chainHash: Uint8Array;
  readonly policy: SignerPolicy;
  /** The watch-only descriptor of the owner's wallet, to which every close pays. */
  readonly descriptor: string;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly schedule: (run: () => void) => void;
  readonly onFatal: (error: unknown) => void;
  readonly isChainOld?: () => boolean;
  readonly hasDiskSpace?: () => boolean;
  /** What the first start of a restored signer recovers. Later starts ignore it. */
  readonly recovery?: { readonly backup: string | undefined; readonly scanFromHeight: number | undefined } | undefined;
  /** Simulations use smaller values to save time. */
  readonly depths?: Pick<ChannelPolicy, 'reasonableDepth' | 'irrevocableDepth'>;
  readonly addressGap?: number;
}

/** The same as in a node's wallet, which watches the signer's. */
const WALLET_GAP = 100;

/** Bitcoin nodes accept a block whose timestamp is this far ahead. */
const BLOCK_TIME_ERROR_MS = 2 * 60 * 60_000;

const ignore = (): void => {};

export class ValidatingSigner {
  readonly alarms: Alarms;
  readonly context: SignerContext;
  readonly feed: ChainFeed;
  readonly limiter: SweepLimiter;
  readonly holdings: Holdings = new Holdings(() => this.context);
  /** Called when the result of `status` may have changed. */
  onStatus: () => void = ignore;
  readonly #options: ValidatingSignerOptions;
  readonly #tasks: Tasks;
  readonly #dispatcher: Dispatcher;
  readonly #follower: ChainFollower;
  readonly #funding: Funding;
  readonly #sweeper: Sweeper;
  readonly #resolver: OnchainResolver;
  readonly #handler: RequestHandler;
  readonly #mover = new WalletMover(() => this.context);
  #hasNewBlock = false;

  constructor(options: ValidatingSignerOptions) {
    const { keys, chain, chainName, chainHash, clock, logger, schedule, policy } = options;
    this.#options = options;
    this.#tasks = new Tasks(clock);
    const alarms = (this.alarms = new Alarms({ logger, clock, onChange: () => this.onStatus() }));
    const database = new ChecksummedDatabase(options.database, SIGNER_CHECKSUMS);
    new DamagedRowsAlarm(database, logger, this.#tasks.signal).start(alarms);
    atOnce(database.check());
    const dispatcher = (this.#dispatcher = new Dispatcher({ database, schedule }));
    const channelPolicy = channelPolicyOf(options);
    const store = new SignerStore(database, () => clock.now());
    const channelStore = new ChannelStore(database);
    for (const index of atOnce(checkChannels(channelStore, keys))) channelStore.reportRebuilt(index);
    const journalLimits = { checkpointEntries: 1_000, keepEntries: 10_000 };
    const channels = new ChannelManager({
      store: channelStore,
      signer: keys,
      clock,
      policy: channelPolicy,
      journalLimits,
    });
    atOnce(channels.load());
    const rules = new Rules();
    const height = (): number => feed.height;
    const isChainOld = (): boolean => options.isChainOld?.() === true;
    const ledger: Ledger = new Ledger({
      store,
      rules,
      policy,
      channelPolicy,
      channels,
      reserve: () => reserve,
      height,
      isChainOld,
    });
    const reserve: FeeReserve = new FeeReserve({
      channels,
      accepted: () => ledger.accepted(),
      wallet: () => wallet,
      chain,
      alarms,
      clock,
      maxUnbackedSat: () => 0n,
    });
    const wallet: Wallet = new Wallet({
      database,
      signer: keys.onchain,
      network: chainName,
      gapLimit: options.addressGap ?? WALLET_GAP,
      reserveSat: () => reserve.neededSat(),
      enforcement: (heldSat) => reserve.enforcement(undefined, heldSat),
      maxFeeInputs: () => reserve.maxFeeInputs(),
      sweepsOnly: () => this.#sweeper.replacedInputs(),
      reserveFeeratePerKw: () => reserve.feeratePerKw,
      cold: { descriptor: parseDescriptor(options.descriptor, chainName), gapLimit: DESCRIPTOR_GAP, firstIndex: 0 },
    });
    const feed: ChainFeed = (this.feed = new ChainFeed({
      database,
      wallet,
      channels,
      streams: { all: () => [], blockConnected: ignore, revertTo: ignore },
      moneyFeed: { add: ignore },
      slots: { outsideCoins: { handleChainEvent: ignore, watchedScripts: () => [] } },
    }));
    const startChain = persistentChain(chain, { clock, signal: this.#tasks.signal });
    this.#follower = new ChainFollower({
      chain,
      startChain,
      clock,
      dispatcher,
      feed,
      channels,
      watchedScripts: () => undefined,
    });
    const submit: FundingOptions['submit'] = (channelIndex, event) =>
      dispatcher.submit({ to: 'channel', channelIndex, event });
    this.#funding = new Funding({ wallet, chain, channels, alarms, logger, submit });
    const signClaim = claimSignerOf(keys);
    this.#sweeper = new Sweeper({
      database,
      chain,
      wallet,
      sign: signClaim,
      lacksCarveOut: () => true,
      splitBudget: {
        leftSat: () => splitBudgetSat(this.context.feerates.estimatePerKw) - toSatCeil(store.usage.used('splits')),
        charge: (feeSat) => dispatcher.run(() => void store.usage.charge('splits', toMsat(feeSat))),
      },
      alarms,
      logger,
      schedule,
    });
    const limiter = (this.limiter = new SweepLimiter(() => this.context));
    this.#resolver = new OnchainResolver({
      chain,
      clock,
      submit,
      channels,
      seen: new SeenCommitments(database),
      streamClaims: () => [],
      penaltyScript: (channel) => penaltyScript(wallet, channel),
      sweepScript: (channel) => coldScriptOf(wallet, channel),
      hasFeeReserve: () => reserve.isFunded(),
      canRelayCommitment: () => true,
      sweeper: {
        update: (request) => this.#sweeper.update(limiter.limit(request)),
        status: (outpoint) => this.#sweeper.status(outpoint),
        takesBalance: (txid) => this.#sweeper.takesBalance(txid),
        hasSweepOf: (outpoint) => this.#sweeper.hasSweepOf(outpoint),
      },
      alarms,
      logger,
      blockHeight: height,
      isCurrent: () => this.#follower.isCurrent,
      schedule,
    });
    const driver = new ChannelDriver(channels, store, ledger);
    const { hasDiskSpace = () => true } = options;
    const now = (): number => clock.now();
    this.context = {
      keys,
      chainName,
      chainHash,
      policy,
      channelPolicy,
      rules,
      store,
      ledger,
      channels,
      driver,
      wallet,
      reserve,
      feerates: new Feerates(new FeeSource(chain, logger), store, dispatcher),
      openings: new Openings(ledger, now),
      height,
      now,
      hasDiskSpace,
    };
    const parts = {
      dispatcher,
      alarms,
      logger,
      funding: this.#funding,
      tasks: this.#tasks,
      holdings: this.holdings,
      onChange: () => {
        this.#moveWallet();
        this.onStatus();
      },
    };
    this.#handler = new RequestHandler(this.context, parts);
    this.#wire(database);
    database.cover();
    database.checkRegularly(this.#tasks, options);
  }

  /** Resolves when the signer has caught up with the chain, and may take requests. */
  async start(): Promise<void> {
    const { channels } = this.context;
    const { onFatal } = this.#options;
    await this.#begin();
    this.#restore([...channels.all()].map(({ index }) => index));
    await this.#follower.start({
      onBlock: (block) => {
        this.#funding.keepLive();
        this.#funding.blockConnected(block);
      },
      onBlockSkipped: ignore,
      onBlockGone: ignore,
      onCurrent: () => {
        this.#resolver.update();
        this.#funding.watch(this.feed.height);
        void this.#updateFees();
      },
      onEnd: onFatal,
    });
  }

  async stop(): Promise<void> {
    this.#tasks.stop();
    this.#follower.stop();
    this.#resolver.stop();
    this.#dispatcher.stop();
    await this.#sweeper.stop();
  }

  /** Resolves with an answer for each request, once all that they have changed is on disk. */
  answer(requests: readonly Request[], isOwner = false): Promise<Answer[]> {
    if (!isOwner) this.context.feerates.nodeHeard();
    return this.#handler.answer(requests, isOwner);
  }

  status(): Status {
    const { ledger, store, policy, feerates, reserve } = this.context;
    const { height, minCoverMsat } = ledger.terms;
    return {
      height,
      firstHeight: store.firstHeight ?? 0,
      firstIndex: store.firstIndex,
      nextIndex: store.nextIndex,
      spendingLimitMsat: toMsat(policy.dailyLimitSat),
      feeLimitMsat: toMsat(policy.dailyFeeLimitSat),
      remainingFeeMsat: ledger.remaining('fees'),
      remainingChannels: Number(ledger.remaining('channels')),
      maxHtlcs: policy.maxHtlcs,
      maxFeeratePerKw: feerates.capPerKw,
      reserveFeeratePerKw: reserve.feeratePerKw,
      minCoverMsat,
      unreadyChannels: ledger.unreadyChannels().map(({ index }) => index),
      // The node watches the same wallet, and raises its own alarm about the fee reserve.
      alarms: this.alarms
        .list()
        .filter(({ code, isMild }) => !isMild && code !== 'fee_reserve_low')
        .toSorted((a, b) => Number(a.code === 'signer_refused') - Number(b.code === 'signer_refused'))
        .slice(0, 20),
    };
  }

  async #updateFees(): Promise<void> {
    const { feerates, reserve } = this.context;
    const { estimatePerKw } = feerates;
    await Promise.all([feerates.update(this.feed.height), reserve.update()]).catch((err: unknown) => {
      if (!this.#tasks.isStopped) this.#options.logger.warn({ err }, 'could not update the fee estimates');
    });
    if (this.#tasks.isStopped) return;
    // The sweeper's budgets follow the estimate.
    if (feerates.estimatePerKw > estimatePerKw) this.#resolver.update();
    this.#moveWallet();
    this.onStatus();
  }

  #moveWallet(): void {
    if (this.context.store.custody === 'serving') return;
    this.#dispatcher.run((turn) => {
      this.#mover.step();
      turn.afterCommit(() => void this.#mover.broadcast((transaction) => this.#funding.broadcast(transaction)));
    });
  }

  /** On the first start, notes where the signer begins to read the chain, and restores the channels of a backup. */
  async #begin(): Promise<void> {
    const { chain, chainName, chainHash, keys, clock, recovery } = this.#options;
    const { store, channels, wallet } = this.context;
    if (store.firstHeight !== undefined) return;
    const owner = { network: chainName, nodeId: keys.node.nodeId, cipher: keys.backup };
    const plan =
      recovery?.backup === undefined ? undefined : planRestore(decodeBackup(recovery.backup, owner), [], keys);
    const patient = persistentChain(chain, { clock, signal: this.#tasks.signal });
    const { height } = await patient.tip();
    const scanFromHeight = Math.min(plan?.scanFromHeight ?? Infinity, recovery?.scanFromHeight ?? Infinity, height + 1);
    const from = await patient.blockAt(Math.max(scanFromHeight - 1, 0));
    // The clock of a restore may have been behind, and would then allow indexes whose secrets a thief knows.
    const tipMs = recovery === undefined ? 0 : 1_000 * (await patient.blockTime(height));
    const isBehind = store.firstIndex <= highestIndexAt(tipMs - BLOCK_TIME_ERROR_MS);
    const firstIndex = isBehind ? highestIndexAt(tipMs + BLOCK_TIME_ERROR_MS) + 1 : store.firstIndex;
    if (recovery !== undefined) wallet.watchForRestore(this.#options.addressGap ?? RESTORE_GAP);
    await this.#dispatcher.inTurn((turn) => {
      store.begin(from.height + 1, firstIndex);
      channels.recover(plan?.restored.map(withoutAddresses) ?? [], chainHash, 0, turn);
      this.feed.rewindTo(from);
    });
  }

  #restore(indexes: readonly number[]): void {
    for (const channelIndex of indexes)
      this.#dispatcher.submit({ to: 'channel', channelIndex, event: { type: 'restored' } });
  }

  #wire(database: ChecksummedDatabase): void {
    const { channels, ledger, driver, store } = this.context;
    const { logger, onFatal } = this.#options;
    const world: Partial<ChannelEffectHandlers> = {
      interceptor: driver,
      // Only a request makes a channel sign.
      delaysSignature: () => true,
      broadcastChannelTx: (transaction) => this.#funding.broadcastChannelTx(transaction),
      changed: (channel) => {
        this.#resolver.changed(channel);
        if (channel.isEnded) this.#dispatcher.run(() => ledger.channelEnded(channel.index));
      },
    };
    // The interceptor keeps back all effects but the broadcasts.
    channels.start({ revoking: ignore, disconnect: ignore, releaseFunding: ignore, ...world } as ChannelEffectHandlers);
    this.#resolver.start(
      (channelIndex, id) => ledger.upstreamExpiry({ channelIndex, id }),
      () => false,
    );
    const changed = channels.watch();
    this.#dispatcher.start({
      channels,
      payments: {
        handle: ({ type }) => void (this.#hasNewBlock ||= type === 'blockHeight'),
        endTurn: (turn) => {
          driver.turn = turn;
          if (this.#hasNewBlock) ledger.admitConfirmed();
          claimIncoming(this.context, changed, this.#hasNewBlock);
          this.#hasNewBlock = false;
        },
        persist: () => store.persist(),
        committed: () => store.committed(),
        reset: () => {
          store.reset();
          ledger.reset();
        },
      },
      others: [this.feed],
      beforeReset: (error) => database.checkAfter(error, onFatal),
      onDiscarded: (error) => {
        logger.error({ err: error }, 'a turn was discarded: nothing was written or signed');
        this.#restore(channels.takeReloaded());
        if (error instanceof StorageError && error.endsTransaction) onFatal(error);
      },
      onReleaseFailed: onFatal,
    });
  }
}

/** The signer's own rules replace the statechart's limits on size, fees and dust, which are the node's settings. */
const channelPolicyOf = ({ policy, depths }: ValidatingSignerOptions): ChannelPolicy => ({
  ...defaultPolicy,
  minimumDepth: policy.minDepth,
  minFundingSatoshis: 0n,
  maxFundingSatoshis: MAX_SATOSHIS,
  maxDustHtlcExposureMsat: MAX_MSAT,
  // One block less than a node, so that an honest node is not the first to see that an HTLC has timed out.
  reasonableDepth: defaultPolicy.reasonableDepth - 1,
  ...depths,
});
