import type { z } from 'zod';
import { defaultPolicy, type ChannelPolicy } from '../../machines/channel/policy.ts';
import { toMsat } from '../../protocols/units.ts';
import { featureOptionsOf } from '../features/all/contract.ts';
import type { NodeOptions } from '../features/all/node.ts';
import type { ContributionRule } from '../lightning/channels/opening/contributions.ts';
import { SIGNING_DELAY_MS } from '../lightning/channels/signing-delay.ts';
import type { configSchema } from './config/schema.ts';

type Config = z.output<typeof configSchema>;

/** A light node runs on a laptop, which may sleep for days. It has a week to punish a revoked commitment. */
const LIGHT_TO_SELF_DELAY = 1_008;

/** Returns the options that say how a node behaves. Daemons and the nodes of a test mesh both get theirs here. */
export function behaviourOf(config: Config, { isLight = false } = {}) {
  const { followMinPpm, followMaxPpm } = config.policy;
  return {
    addressType: config.wallet.addressType,
    towerMinGainSat: config.tower.minGainSat,
    channelPolicy: channelPolicy(config, isLight),
    fitsHtlcsToWallet: config.channel.maxAcceptedHtlcs === undefined,
    refusesSpontaneous: config.refuseSpontaneous,
    maxUnbackedSat: config.channel.maxUnbackedSat,
    minReserveSat: config.channel.feeReserveSat,
    maxUnfunded: { total: config.channel.maxPending, perPeer: config.channel.maxPendingPerPeer },
    maxPeerRiskSat: config.channel.maxPeerRiskSat,
    maxRiskSat: config.channel.maxRiskSat,
    trustsAliases: config.sharedCluster,
    opensPrivately: config.channel.private,
    opensZeroFee: config.channel.zeroFee,
    refusesZeroFee: config.channel.refuseZeroFee,
    zeroConfPeers: config.channel.zeroConfPeers,
    splicePeers: config.channel.splicePeers,
    dualFunding: config.channel.dualFunding || config.channel.contribute.length > 0,
    contributions: contributionRule(config),
    ...(config.stream.minDepth !== undefined && { streamMargins: { confirmations: config.stream.minDepth } }),
    ...featureOptionsOf(config),
    legacyClose: config.legacyClose,
    forwardingPolicy: {
      feeBaseMsat: Number(config.policy.feeBaseMsat),
      feeProportionalMillionths: config.policy.feePpm,
      cltvExpiryDelta: config.policy.cltvExpiryDelta,
      ...(followMinPpm !== undefined &&
        followMaxPpm !== undefined && { follow: { minPpm: followMinPpm, maxPpm: followMaxPpm } }),
    },
    feeUpdateRate: { intervalMs: config.policy.followIntervalSeconds * 1_000, burst: config.policy.followBurst },
    weights: {
      attemptCostMsat: Number(config.routing.attemptCostMsat),
      attemptCostPpm: config.routing.attemptCostPpm,
      timeValuePpb: config.routing.timeValuePpb,
    },
    peerShares: config.jamming,
    requiredHooks: config.hooks.required,
    publicPort: { url: config.public.url, names: config.public.names },
    journalLimits: config.journal,
    signingDelayMs: SIGNING_DELAY_MS,
  } satisfies Partial<NodeOptions>;
}

function contributionRule({ channel }: Config): ContributionRule {
  const entries = channel.contribute.map((text) => text.split('='));
  const amountsSat = new Map(entries.map(([peer = '', amountSat = '']) => [peer, BigInt(amountSat)]));
  return { amountsSat, totalSat: channel.contributeTotalSat };
}

function channelPolicy({ channel }: Config, isLight: boolean): ChannelPolicy {
  return {
    ...defaultPolicy,
    dustLimitSatoshis: channel.dustLimitSat,
    htlcMinimumMsat: channel.htlcMinimumMsat,
    maxHtlcValueInFlightPpm: BigInt(channel.maxInFlightPpm),
    reservePpm: BigInt(channel.reservePpm),
    maxAcceptedHtlcs: channel.maxAcceptedHtlcs ?? defaultPolicy.maxAcceptedHtlcs,
    toSelfDelay: channel.toSelfDelay ?? (isLight ? LIGHT_TO_SELF_DELAY : defaultPolicy.toSelfDelay),
    minimumDepth: channel.minDepth,
    minFundingSatoshis: channel.minFundingSat,
    maxFundingSatoshis: channel.maxFundingSat,
    maxDustHtlcExposureMsat: toMsat(channel.maxDustExposureSat),
  };
}
