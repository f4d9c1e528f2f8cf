import type { ExternalChannelEvent } from '../../../machines/channel/events.ts';
import { alarmEvent } from '../../api/answers/events/channel-events.ts';
import type { ChainParts, CoreParts, NodeOptions } from '../../api/core-parts.ts';
import { persistentChain } from '../../bitcoin/chain/backend.ts';
import { parseDescriptor } from '../../bitcoin/cold/descriptor.ts';
import { claimSignerOf } from '../../bitcoin/sweep/claim-signer.ts';
import { Sweeper } from '../../bitcoin/sweep/sweeper.ts';
import { Wallet } from '../../bitcoin/wallet/wallet.ts';
import { Alarms } from '../../common/alarms/alarms.ts';
import { ChainAlarms } from '../../common/alarms/chain-alarms.ts';
import { ChainFeed } from '../../lightning/chain/chain-feed.ts';
import { ChainFollower } from '../../lightning/chain/chain-follower.ts';
import { coldPayout } from '../../lightning/chain/cold-payouts.ts';
import { DepositWatch } from '../../lightning/chain/deposit-watch.ts';
import { contestedUtxos } from '../../lightning/chain/dual-funding-watch.ts';
import { Funding, zeroConfFundingTxids } from '../../lightning/chain/funding.ts';
import { OnchainResolver } from '../../lightning/chain/onchain-resolver.ts';
import { penaltyScript } from '../../lightning/chain/penalty-script.ts';
import { SeenCommitments } from '../../lightning/chain/seen-commitments.ts';
import { watchedScripts } from '../../lightning/chain/watched-scripts.ts';
import { ZeroConfWatch } from '../../lightning/chain/zero-conf-watch.ts';
import { canRelayCommitment } from '../../lightning/chain/zero-fee-relay.ts';
import { awaitsClosingTransaction } from '../../lightning/channels/channel-tests.ts';
import { SpareScript } from '../../lightning/channels/opening/spare-script.ts';
import { FeeEstimate } from '../../lightning/fees/fee-estimate.ts';
import { DEFAULT_MAX_UNBACKED_SAT, FeeReserve, type FeeReserveOptions } from '../../lightning/fees/fee-reserve.ts';
import { FeeUpdater } from '../../lightning/fees/fee-updater.ts';
import { ReserveStore } from '../../lightning/fees/reserve-store.ts';
import { UnbackedLimit } from '../../lightning/fees/unbacked-limit.ts';
import { overriding } from '../gate/overriding.ts';

/**
 * Creates the on-chain components. When the `stopping` signal is aborted, all calls that are waiting for the chain
 * backend are cancelled.
 */
export function createChain(
  options: NodeOptions,
  earlier: Pick<CoreParts, 'channels' | 'streams' | 'dispatcher' | 'moneyFeed' | 'slots'> &
    Pick<FeeReserveOptions, 'accepted'>,
  stopping: AbortSignal,
): ChainParts {
  const { database, signer, chain, chainName, clock, logger, events, schedule, cold } = options;
  const { channels, streams, dispatcher, moneyFeed, slots, accepted } = earlier;
  const startChain = persistentChain(chain, { clock, signal: stopping });
  const alarms = new Alarms({
    logger,
    clock,
    onChange(alarm, isRaised) {
      const channel = alarm.channelIndex === undefined ? undefined : channels.get(alarm.channelIndex);
      events.publish(alarmEvent(alarm, isRaised, channel, clock.now()));
    },
  });
  const { maxUnbackedSat = DEFAULT_MAX_UNBACKED_SAT, minReserveSat, peerShares, channelPolicy } = options;
  const common = { channels, alarms, store: new ReserveStore(database), wallet: () => wallet };
  const unbackedLimit: UnbackedLimit = new UnbackedLimit({
    ...common,
    maxUnbackedSat,
    streams,
    atStake: () => reserve.atStake(),
    height: () => feed.height,
  });
  const reserve: FeeReserve = new FeeReserve({
    ...common,
    accepted,
    chain,
    clock,
    maxUnbackedSat: () => unbackedLimit.sat,
    heldSat: () => sweeper.heldSat(),
    minReserveSat,
    peerShares,
    maxAcceptedHtlcs: options.fitsHtlcsToWallet === true ? undefined : channelPolicy.maxAcceptedHtlcs,
  });
  const wallet: Wallet = new Wallet({
    database,
    signer: signer.onchain,
    network: chainName,
    gapLimit: options.addressGap ?? 100,
    addressType: options.addressType,
    reserveSat: () => reserve.neededSat(),
    enforcement: (heldSat) => reserve.enforcement(undefined, heldSat),
    maxFeeInputs: () => reserve.maxFeeInputs(),
    zeroConfFundingTxids: () => zeroConfFundingTxids(channels),
    contestedUtxos: () => contestedUtxos(channels),
    sweepsOnly: () => sweeper.replacedInputs(),
    reserveFeeratePerKw: () => reserve.feeratePerKw,
    waitingCloses: () => channels.where(awaitsClosingTransaction).flatMap(({ waitingClose }) => waitingClose ?? []),
    cold: cold && { ...cold, descriptor: parseDescriptor(cold.descriptor, chainName) },
  });
  wallet.deposits.listeners.add(({ txid, amountSat, isCpfp }, status) => {
    if (!isCpfp) events.publish({ type: 'deposit', timeMs: clock.now(), txid, amountSat, status });
  });
  const feed = new ChainFeed({ database, wallet, channels, streams, moneyFeed, slots });
  const follower = new ChainFollower({
    chain,
    startChain,
    clock,
    dispatcher,
    feed,
    channels,
    watchedScripts: watchedScripts({ wallet, channels, streams, slots }),
  });
  const lacksCarveOut = (): boolean => chainName !== 'regtest' || options.hasClusterMempool?.() === true;
  const sweeper: Sweeper = new Sweeper({
    database,
    chain,
    wallet,
    sign: claimSignerOf(signer),
    lacksCarveOut,
    alarms,
    logger,
    schedule,
  });
  const submit = (channelIndex: number, event: ExternalChannelEvent): void =>
    dispatcher.submit({ to: 'channel', channelIndex, event });
  const { irrevocableDepth } = channelPolicy;
  return {
    startChain,
    alarms,
    chainAlarms: new ChainAlarms(alarms),
    wallet,
    reserve,
    unbackedLimit,
    closingScript: new SpareScript(wallet),
    feed,
    follower,
    depositWatch: new DepositWatch({ chain, wallet, feed, channels, streams, logger }),
    funding: new Funding({ wallet, chain, channels, alarms, logger, submit }),
    zeroConfWatch: new ZeroConfWatch({ channels, chain, wallet, alarms, irrevocableDepth, submit }),
    sweeper,
    onchainResolver: new OnchainResolver({
      chain,
      clock,
      submit,
      channels,
      seen: new SeenCommitments(database),
      streamClaims: () => streams.claims(),
      penaltyScript: (channel) => penaltyScript(wallet, channel),
      sweepScript: (channel) => coldPayout({ wallet, channels }, channel),
      hasFeeReserve: () => reserve.isFunded(),
      canRelayCommitment: ({ data }) => canRelayCommitment(options, data),
      // A validating signer makes the claims. The node only watches their outcome.
      sweeper: signer.isRemote ? overriding(sweeper, { update: () => Promise.resolve() }) : sweeper,
      alarms,
      logger,
      blockHeight: () => feed.height,
      isCurrent: () => follower.isCurrent,
      schedule,
    }),
    fees: new FeeUpdater({ chain, channels, dispatcher, alarms }),
    feeEstimate: new FeeEstimate({ chain, channels, submit, logger }),
  };
}
