import type { ChannelPolicy } from '../../machines/channel/policy.ts';
import type { UpdateRate } from '../../machines/forwarding/balance-fee.ts';
import type { PeerShares } from '../../machines/forwarding/peer-share.ts';
import type { PeerTiming } from '../../machines/peer/peer.machine.ts';
import type { NodeId, Sat } from '../../protocols/units.ts';
import type { Chain } from '../bitcoin/chain/chain.ts';
import type { ColdWallet } from '../bitcoin/cold/cold-addresses.ts';
import type { Signer } from '../bitcoin/keys/signer-api.ts';
import type { ScriptVerifier } from '../bitcoin/script/verifier.ts';
import type { Logger } from '../common/logging.ts';
import type { Clock, RandomBytes } from '../common/runtime/clock.ts';
import type { Database } from '../common/storage/database.ts';
import type { BackupFile } from './backup/backup-writer.ts';
import type { Recovery } from './backup/backups.ts';
import type { JournalLimits } from './channels/journal.ts';
import type { ContributionRule } from './channels/opening/contributions.ts';
import type { PeerSources } from './discovery/peer-sources.ts';
import type { AnnouncerTimes } from './gossip/announcer-times.ts';
import type { SignatureChecker } from './gossip/verify/signature-checker.ts';
import type { Network } from './network/network.ts';
import type { TowerTransport } from './network/tower-transport.ts';
import type { Addresses } from './payments/addresses/addresses.ts';
import type { ChosenPolicy } from './policies/forwarding-policies.ts';
import type { RateSettings } from './rates/rate.ts';
import type { Weights } from './routing/weights.ts';
import type { FeatureTerms } from './slots.ts';
import type { StreamMargins } from './streams/margins.ts';

/** A node needs these things from outside. A simulation passes another clock, network and chain than a daemon. */
export interface LightningOptions extends FeatureTerms {
  readonly database: Database;
  readonly signer: Signer;
  readonly chain: Chain;
  /**
   * The same chain over separate connections. Gossip looks up outputs by the hundred and must not delay the rest.
   * Default: `chain`.
   */
  readonly gossipChain?: Pick<Chain, 'outputAt' | 'tip'>;
  /** Whether the chain's backend must be missing blocks: see `TipAge`. Parts ask `Waking` instead. Default: never. */
  readonly isChainOld?: () => boolean;
  /** Whether a full node behind the chain relays zero-fee commitments: see `relaysZeroFee`. Default: it does. */
  readonly relaysZeroFee?: (() => boolean) | undefined;
  /** Tells of a change of network: see `SleepWatch`. Default: there is none. */
  readonly lostAddress?: () => string | undefined;
  /** The chain's name as bitcoind spells it, and the hash of its first block as BOLT 7 uses it. */
  readonly chainName: string;
  readonly chainHash: Uint8Array;
  readonly network: Network;
  /** The node finds gossip peers through these. Without them it looks for none. */
  readonly peerSources?: PeerSources | undefined;
  readonly towerTransport: TowerTransport;
  /** The node checks an own tower's penalties with this. */
  readonly loadScriptVerifier: () => Promise<ScriptVerifier>;
  /** See `CoverOptions.minGainSat` (default 0). */
  readonly towerMinGainSat?: Sat;
  /** Looks up Lightning addresses and LNURLs. Without it the node pays none. */
  readonly addresses?: Addresses | undefined;
  /** The sources and checks of exchange rates. Without them the node converts no prices. */
  readonly rates?: RateSettings | undefined;
  /** Turns an address to listen at, such as `0.0.0.0:9735`, into those that peers can dial. Default: itself. */
  readonly dialable?: (address: string) => string[];
  /** The version of Runnel, which audit files name. */
  readonly version: string;
  readonly clock: Clock;
  /** Checks the signatures of gossip. A daemon uses threads for it. */
  readonly signatures: SignatureChecker;
  readonly randomBytes: RandomBytes;
  readonly logger: Logger;
  readonly channelPolicy: ChannelPolicy;
  /** The node takes payments of this much in flight although its coins could not claim them: see `FeeReserve`. */
  readonly maxUnbackedSat?: Sat;
  /** The limits on the money at risk with one peer, and with all (default: see `riskLimits`). */
  readonly maxPeerRiskSat?: Sat | undefined;
  readonly maxRiskSat?: Sat | undefined;
  /** The channels that the owner opens are private unless the call says otherwise (default: they are announced). */
  readonly opensPrivately?: boolean;
  /** The channels that the owner opens have zero-fee commitments where both sides can (default: anchors). */
  readonly opensZeroFee?: boolean;
  /** The node refuses all zero-fee channels that peers open (default: see `zeroFeeRefusal`). */
  readonly refusesZeroFee?: boolean;
  /** These peers may use the channels that they open before the funding confirms (default: none). */
  readonly zeroConfPeers?: readonly NodeId[];
  /** The node offers option_dual_fund (default: no). */
  readonly dualFunding?: boolean;
  /** The node adds this to the dual-funded channels that peers open (default: nothing). */
  readonly contributions?: ContributionRule | undefined;
  /** Only these peers may begin a splice (default: all). */
  readonly splicePeers?: readonly NodeId[] | undefined;
  /** The secrets that providers demand of this node (default: none). */
  readonly providerTokens?: ReadonlyMap<NodeId, string>;
  /** Names cold storage (default: all money stays with the node). */
  readonly cold?: (Omit<ColdWallet, 'descriptor'> & { readonly descriptor: string }) | undefined;
  /** The node does not offer `option_simple_close`, so the opener pays for each mutual close. */
  readonly legacyClose?: boolean;
  /** These rules for stream channels replace the chain's usual ones (`marginsOf`). */
  readonly streamMargins?: Partial<StreamMargins>;
  readonly forwardingPolicy: ChosenPolicy;
  /** The limit on how often a fee that follows the balance changes (default `DEFAULT_UPDATE_RATE`). */
  readonly feeUpdateRate?: UpdateRate;
  /** One peer's forwards may take this much of a channel (default `DEFAULT_PEER_SHARES`). */
  readonly peerShares?: PeerShares;
  readonly journalLimits?: JournalLimits;
  /** See `SigningDelay`. By default no signature waits, since a test's clock may stand still. */
  readonly signingDelayMs?: number;
  /** The router weighs fees, time and the risk of failure by these (default `DEFAULT_WEIGHTS`). */
  readonly weights?: Weights;
  readonly profile: {
    readonly alias: string;
    readonly rgbColor: Uint8Array;
    /** The node announces these Lightning addresses (host:port), or those that it listens on if there are none. */
    readonly announce: readonly string[];
    /** If true, the `node_announcement` names no address. */
    readonly isUnlisted?: boolean;
  };
  readonly peerTiming?: Partial<PeerTiming>;
  readonly announcerTimes?: Partial<AnnouncerTimes>;
  /** The wallet watches so many unused addresses, also in a restore. Simulations save time by a small number. */
  readonly addressGap?: number;
  /** The file of the channel backup. Without it no backup is kept. */
  readonly backupFile?: BackupFile;
  /** Says what was damaged, if the database had to be made anew before this start. */
  readonly repaired?: string | undefined;
  /** This start restores something from a backup or an old seed. */
  readonly recovery?: Recovery;
  /** Calls back soon, but never at once. A daemon uses `setImmediate`. */
  readonly schedule: (run: () => void) => void;
  /** Calls back when the outputs so far have left. If it is missing, the node prepares no keys ahead. */
  readonly whenIdle?: (run: () => void) => void;
  /** Called when the node cannot go on, for example because its store fails. */
  readonly onFatal: (error: unknown) => void;
}
