import { createActor, type ActorRefFrom, type AnyStateNode, type StateValue, type StateValueFrom } from 'xstate';
import { MAX_MSAT, type Msat, type Sat } from '../../protocols/units.ts';
import { HtlcTable, type HtlcRow } from '../htlc/htlc-table.ts';
import { cachedLogic } from '../stepping/cached-logic.ts';
import { channelMachine } from './channel.machine.ts';
import type { ChannelEnvironment } from './context.ts';
import type { ChannelData, SideParameters } from './data.ts';
import { hasNegotiated } from './features.ts';
import { channelIdOfBasepoints } from './opening/channel-id.ts';
import { formatRulesOf } from './opening/channel-type.ts';
import { channelReserve, minimumDepthFor, type ChannelPolicy } from './policy.ts';

export type ChannelActor = ActorRefFrom<typeof channelMachine>;
type Regions = Required<Exclude<StateValueFrom<typeof channelMachine>, string>>;
type LaterRegion = 'quiescence' | 'funding';
/** Each region of the chart has one of its states. A value may leave out `quiescence` and `funding` in their first ones. */
export type ChannelStateValue = Omit<Regions, LaterRegion> & Partial<Pick<Regions, LaterRegion>>;

/**
 * Returns the state as rows and checkpoints hold it. An active `quiescence` and a single `funding` are left out, so
 * that they have the same hashes as those that were written before the chart had these regions.
 */
export function storedValue(value: ChannelStateValue): ChannelStateValue {
  const { quiescence = 'active', funding = 'single', ...others } = value;
  return { ...others, ...(quiescence !== 'active' && { quiescence }), ...(funding !== 'single' && { funding }) };
}

/** Returns the state with all regions, as the API shows it. */
export const wholeValue = (value: ChannelStateValue): Regions => ({
  ...value,
  quiescence: value.quiescence ?? 'active',
  funding: value.funding ?? 'single',
});

/** Returns how far a paused channel has come towards quiescence, or undefined if it is not paused. */
export const quiescenceOf = ({ quiescence }: ChannelStateValue) =>
  typeof quiescence === 'object' ? quiescence.paused : undefined;

/**
 * A snapshot is all that brings a channel back: the chart's state, the channel's data and its HTLCs. It is plain data.
 */
export interface ChannelSnapshot {
  readonly value: ChannelStateValue;
  readonly data: ChannelData;
  readonly htlcs: readonly HtlcRow[];
}

/** Creates and starts the actor of a new channel. It waits for `open`, or for the peer's open_channel. */
export function createChannel(data: ChannelData, environment: ChannelEnvironment): ChannelActor {
  return createActor(cachedLogic(channelMachine), { input: { data, htlcs: [], environment } }).start();
}

/**
 * Brings back a channel as it was saved. It has no connection, since that did not outlive the process. The first event
 * must be `restored`.
 */
export function restoreChannel({ value, data, htlcs }: ChannelSnapshot, environment: ChannelEnvironment): ChannelActor {
  const connection = value.connection === 'refusing' ? 'refusing' : 'offline';
  // Older rows have no outputs: they were written before endings on chain were followed.
  const whole = { ...data, ending: data.ending, outputs: data.outputs ?? [] };
  return channelAt({ value: { ...value, connection }, data: whole, htlcs }, environment);
}

/** Starts a channel's actor in exactly this state. */
export function channelAt(
  { value, data, htlcs: rows }: ChannelSnapshot,
  environment: ChannelEnvironment,
): ChannelActor {
  const htlcs = new HtlcTable(rows);
  const ordered = inChartOrder(channelMachine.root, wholeValue(value));
  const logic = cachedLogic(channelMachine);
  const snapshot = logic.resolveState({ value: ordered, context: { data, htlcs, environment } });
  const actor = createActor(logic, { snapshot, input: { data, htlcs: rows, environment } });
  htlcs.attach(actor);
  return actor.start();
}

/**
 * Puts the regions into the chart's order, whatever order they were saved in. XState runs them in the order in which
 * the state names them.
 */
function inChartOrder(node: AnyStateNode, value: StateValue): StateValue {
  if (typeof value === 'string') return value;
  const ordered: Record<string, StateValue> = {};
  for (const [key, child] of Object.entries(node.states)) {
    const inner = value[key];
    if (inner !== undefined) ordered[key] = inChartOrder(child, inner);
  }
  return ordered;
}

export function snapshotOf(actor: ChannelActor): ChannelSnapshot {
  const { value, context } = actor.getSnapshot();
  return { value: storedValue(value as ChannelStateValue), data: context.data, htlcs: [...context.htlcs.rows()] };
}

/** The signer makes these public keys for a channel. */
export type ChannelPublicKeys = Pick<
  SideParameters,
  'fundingPubkey' | 'revocationBasepoint' | 'paymentBasepoint' | 'delayedPaymentBasepoint' | 'htlcBasepoint'
>;

export interface NewChannel extends Pick<
  ChannelData,
  'channelType' | 'isZeroConf' | 'isJit' | 'localAlias' | 'feeEstimatePerKw'
> {
  readonly channelIndex: number;
  readonly isOpener: boolean;
  readonly openedAtHeight: number;
  readonly localNodeId: Uint8Array;
  readonly remoteNodeId: Uint8Array;
  readonly chainHash: Uint8Array;
  readonly temporaryChannelId: Uint8Array;
  readonly fundingSatoshis: Sat;
  readonly features?: ChannelData['features'];
  readonly announce: boolean;
  /** The commitments have this feerate, if their format has one. */
  readonly feeratePerKw: number;
  /** The funding transaction has this feerate. Only the opener makes one. */
  readonly openingFeeratePerKw: number;
  readonly publicKeys: ChannelPublicKeys;
  readonly shutdownScript: Uint8Array;
  /** The peer is told that a mutual close may pay us to `shutdownScript` only. */
  readonly isScriptPromised?: boolean;
  /** Both sides may put money in. The opener's temporary id then follows from its keys. */
  readonly isDualFunded?: boolean;
  readonly policy: ChannelPolicy;
}

/** This limit never changes, so a channel whose capacity may grow has none unless the policy sets one. */
function limitInFlight(
  channel: Pick<ChannelData, 'fundingSatoshis' | 'features' | 'dualFunding'>,
  policy: ChannelPolicy,
): Msat {
  const { maxHtlcValueInFlightPpm: ppm } = policy;
  return ppm >= 1_000_000n && (hasNegotiated(channel, 'option_splice') || channel.dualFunding !== undefined)
    ? MAX_MSAT
    : (channel.fundingSatoshis * ppm) / 1000n;
}

/**
 * Returns the data of a channel that is about to be opened. It holds what this node will ask of the peer, and nothing
 * from the peer yet.
 */
export function newChannelData({
  publicKeys,
  policy,
  shutdownScript,
  isScriptPromised,
  isDualFunded,
  ...terms
}: NewChannel): ChannelData {
  const channel = {
    ...terms,
    ...(isDualFunded === true && {
      dualFunding: { localContributionSat: 0n, localFeeSat: 0n },
      openingAttempts: [],
      ...(terms.isOpener && { temporaryChannelId: channelIdOfBasepoints(publicKeys.revocationBasepoint) }),
    }),
  };
  const { hasFeerate, maxAcceptedHtlcs } = formatRulesOf(channel);
  return {
    ...channel,
    feeratePerKw: hasFeerate ? channel.feeratePerKw : 0,
    isRecovered: false,
    channelId: undefined,
    local: {
      ...publicKeys,
      dustLimitSatoshis: policy.dustLimitSatoshis,
      maxHtlcValueInFlightMsat: limitInFlight(channel, policy),
      channelReserveSatoshis: channelReserve(channel.fundingSatoshis, policy),
      htlcMinimumMsat: policy.htlcMinimumMsat,
      toSelfDelay: policy.toSelfDelay,
      maxAcceptedHtlcs: Math.min(policy.maxAcceptedHtlcs, maxAcceptedHtlcs),
      upfrontShutdownScript: isScriptPromised === true ? shutdownScript : new Uint8Array(),
    },
    remote: undefined,
    minimumDepth: channel.isZeroConf === true ? 0 : minimumDepthFor(channel.fundingSatoshis, policy),
    funding: undefined,
    fundingTransaction: undefined,
    confirmation: undefined,
    localReady: false,
    shortChannelId: undefined,
    remoteAlias: undefined,
    toLocalMsat: 0n,
    toRemoteMsat: 0n,
    feeUpdates: [],
    nextLocalHtlcId: 0n,
    nextRemoteHtlcId: 0n,
    localCommitmentNumber: 0,
    remoteCommitmentNumber: 0,
    remoteRevocations: 0,
    remoteCurrentPoint: undefined,
    remoteNextPoint: undefined,
    remoteSecrets: [],
    localSignatures: undefined,
    remoteAnnouncement: undefined,
    saidAnnouncement: false,
    localShutdownScript: shutdownScript,
    remoteShutdownScript: undefined,
    closing: { feeratePerKw: channel.openingFeeratePerKw, localFeeSatoshis: undefined, remoteFeeSatoshis: undefined },
    agreedClosing: undefined,
    fundingSpend: undefined,
    ending: undefined,
    outputs: [],
    failure: undefined,
  };
}
