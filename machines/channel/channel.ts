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
/**
 * The active state of each region. `quiescence` and `funding` may be omitted while they are in their initial states.
 */
export type ChannelStateValue = Omit<Regions, LaterRegion> & Partial<Pick<Regions, LaterRegion>>;

/**
 * Converts the statechart's state to the form that we store in the database and in checkpoints. This form omits the
 * `quiescence` and `funding` regions while they have their default values. Older journals were written without these
 * two regions, so including the default values would change the state hashes when those journals are replayed.
 */
export function storedValue(value: ChannelStateValue): ChannelStateValue {
  const { quiescence = 'active', funding = 'single', ...others } = value;
  return { ...others, ...(quiescence !== 'active' && { quiescence }), ...(funding !== 'single' && { funding }) };
}

/**
 * Fills in any regions that `value` omits, using each region's initial state. The API shows the statechart's state in
 * this complete form.
 */
export const wholeValue = (value: ChannelStateValue): Regions => ({
  ...value,
  quiescence: value.quiescence ?? 'active',
  funding: value.funding ?? 'single',
});

/** Returns the state of the quiescence handshake, or undefined if neither side has requested quiescence. */
export const quiescenceOf = ({ quiescence }: ChannelStateValue) =>
  typeof quiescence === 'object' ? quiescence.paused : undefined;

/** The plain data needed to restore a channel: the chart's state, the channel data and the HTLCs. */
export interface ChannelSnapshot {
  readonly value: ChannelStateValue;
  readonly data: ChannelData;
  readonly htlcs: readonly HtlcRow[];
}

/**
 * Creates and starts the actor for a new channel. The actor waits for our `open` command or for the peer's
 * open_channel.
 */
export function createChannel(data: ChannelData, environment: ChannelEnvironment): ChannelActor {
  return createActor(cachedLogic(channelMachine), { input: { data, htlcs: [], environment } }).start();
}

/**
 * Restores a channel from a stored snapshot. The channel starts disconnected, since no connection survives a restart.
 * The caller must send `restored` as the channel's first event.
 */
export function restoreChannel({ value, data, htlcs }: ChannelSnapshot, environment: ChannelEnvironment): ChannelActor {
  const connection = value.connection === 'refusing' ? 'refusing' : 'offline';
  // Channels stored by older versions have no `outputs` field.
  const whole = { ...data, ending: data.ending, outputs: data.outputs ?? [] };
  return channelAt({ value: { ...value, connection }, data: whole, htlcs }, environment);
}

/** Starts a channel's actor in exactly the state that the snapshot describes. */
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
 * Sorts the regions of a stored state into the order in which the statechart defines them. The order matters because
 * XState runs the regions in the order of the state object's keys.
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

/** The public keys that the signer derives for a channel. */
export type ChannelPublicKeys = Pick<
  SideParameters,
  'fundingPubkey' | 'revocationBasepoint' | 'paymentBasepoint' | 'delayedPaymentBasepoint' | 'htlcBasepoint'
>;

export interface NewChannel extends Pick<
  ChannelData,
  'channelType' | 'isZeroConf' | 'isJit' | 'localAlias' | 'feeEstimatePerKw' | 'signing'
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
  /** The feerate of the commitment transactions. It is ignored if the channel uses zero-fee commitments. */
  readonly feeratePerKw: number;
  /** The feerate of the funding transaction, which the opener builds. */
  readonly openingFeeratePerKw: number;
  readonly publicKeys: ChannelPublicKeys;
  readonly shutdownScript: Uint8Array;
  /** Whether `shutdownScript` is sent to the peer as our upfront shutdown script. */
  readonly hasUpfrontShutdownScript?: boolean;
  /**
   * Whether both sides may contribute funds. In a dual-funded channel, the temporary channel id is derived from the
   * opener's revocation basepoint.
   */
  readonly isDualFunded?: boolean;
  readonly policy: ChannelPolicy;
}

/**
 * Returns our `max_htlc_value_in_flight_msat`. The policy specifies this limit as a fraction of the capacity.
 *
 * If the channel supports splicing or is dual-funded, we treat 100% of the capacity as unlimited. The capacity of such
 * a channel can grow, but we cannot change the limit once we have sent it.
 */
function limitInFlight(
  channel: Pick<ChannelData, 'fundingSatoshis' | 'features' | 'dualFunding'>,
  policy: ChannelPolicy,
): Msat {
  const { maxHtlcValueInFlightPpm: ppm } = policy;
  return ppm >= 1_000_000n && (hasNegotiated(channel, 'option_splice') || channel.dualFunding !== undefined)
    ? MAX_MSAT
    : (channel.fundingSatoshis * ppm) / 1000n;
}

/** Returns the initial data of a new channel. It contains our parameters, but not yet the peer's. */
export function newChannelData({
  publicKeys,
  policy,
  shutdownScript,
  hasUpfrontShutdownScript,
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
      ...(policy.maxHtlcOutputs !== undefined && { maxHtlcOutputs: policy.maxHtlcOutputs }),
      upfrontShutdownScript: hasUpfrontShutdownScript === true ? shutdownScript : new Uint8Array(),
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
