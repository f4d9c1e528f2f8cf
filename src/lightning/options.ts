import type { ChannelPolicy } from '../../machines/channel/policy.ts';
import type { UpdateRate } from '../../machines/forwarding/balance-fee.ts';
import type { PeerShares } from '../../machines/forwarding/peer-share.ts';
import type { PeerTiming } from '../../machines/peer/peer.machine.ts';
import type { NodeId, Sat } from '../../protocols/units.ts';
import type { Chain } from '../bitcoin/chain/chain.ts';
import type { ColdWallet } from '../bitcoin/cold/cold-addresses.ts';
import type { Signer } from '../bitcoin/keys/signer-api.ts';
import type { ScriptVerifier } from '../bitcoin/script/verifier.ts';
import type { AddressType } from '../bitcoin/wallet/address-book.ts';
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
import type { HookOptions } from './hooks/hook-point.ts';
import type { Network } from './network/network.ts';
import type { TowerTransport } from './network/tower-transport.ts';
import type { Addresses } from './payments/addresses/addresses.ts';
import type { ChosenPolicy } from './policies/forwarding-policies.ts';
import type { RateSettings } from './rates/rate.ts';
import type { Weights } from './routing/weights.ts';
import type { FeatureTerms } from './slots.ts';
import type { StreamMargins } from './streams/margins.ts';

/** The dependencies and settings of a node. A simulation supplies its own clock, network and chain. */
export interface LightningOptions extends FeatureTerms {
  readonly database: Database;
  readonly signer: Signer;
  readonly chain: Chain;
  /**
   * A separate connection to the chain backend, so that gossip's many output lookups do not delay other calls. Default:
   * `chain`.
   */
  readonly gossipChain?: Pick<Chain, 'outputAt' | 'tip'>;
  /** Whether the backend's tip is stale (see `TipAge`). Other modules should query `Waking` instead. Default: never. */
  readonly isChainOld?: () => boolean;
  /** Whether the full node backend relays zero-fee commitments (see `relaysZeroFee`). Default: true. */
  readonly relaysZeroFee?: (() => boolean) | undefined;
  /** Whether a regtest backend has a cluster mempool. On other networks, we assume that miners do. Default: false. */
  readonly hasClusterMempool?: (() => boolean) | undefined;
  /** Returns a local address that has disappeared, which signals a network change (see `SleepWatch`). Default: none. */
  readonly lostAddress?: () => string | undefined;
  /** The chain's name as bitcoind spells it, and the hash of its first block as BOLT 7 uses it. */
  readonly chainName: string;
  readonly chainHash: Uint8Array;
  readonly network: Network;
  /** The sources for discovering gossip peers. If omitted, discovery is disabled. */
  readonly peerSources?: PeerSources | undefined;
  /** For test networks: channels that the node routes over without any gossip, as `encodeGivenGraph` returns them. */
  readonly givenGraph?: Uint8Array | undefined;
  readonly towerTransport: TowerTransport;
  /** Loads the script interpreter that verifies test penalties from the owner's tower. */
  readonly loadScriptVerifier: () => Promise<ScriptVerifier>;
  /** See `TowerClientOptions.minGainSat` (default 0). */
  readonly towerMinGainSat?: Sat;
  /** Resolves Lightning addresses and LNURLs. If omitted, the node cannot pay them. */
  readonly addresses?: Addresses | undefined;
  /** The sources and checks of exchange rates. Without them the node converts no prices. */
  readonly rates?: RateSettings | undefined;
  /** Maps a listening address, such as `0.0.0.0:9735`, to addresses that peers can dial. Default: unchanged. */
  readonly dialable?: (address: string) => string[];
  /** The version of Runnel, which is recorded in audit files. */
  readonly version: string;
  readonly clock: Clock;
  /** Checks the signatures of gossip. A daemon uses threads for it. */
  readonly signatures: SignatureChecker;
  readonly randomBytes: RandomBytes;
  readonly logger: Logger;
  readonly channelPolicy: ChannelPolicy;
  /** A new channel accepts only as many HTLCs as the wallet could enforce (default: as many as the policy says). */
  readonly fitsHtlcsToWallet?: boolean;
  /** The node fails keysend and AMP payments for which it has issued no invoice (default: it accepts them). */
  readonly refusesSpontaneous?: boolean;
  readonly requiredHooks?: HookOptions['requiredHooks'];
  /** The maximum value of HTLCs in flight whose on-chain claims the wallet could not pay for. See `FeeReserve`. */
  readonly maxUnbackedSat?: Sat;
  /** The fee reserve while no HTLC is in flight (default: see `FeeReserve.neededSat`). */
  readonly minReserveSat?: Sat | undefined;
  /** The limits on unconfirmed inbound channels (default: see `ChannelAccepter`). */
  readonly maxUnfunded?: { readonly total: number; readonly perPeer: number };
  /** The limits on the money at risk with one peer, and with all (default: see `riskLimits`). */
  readonly maxPeerRiskSat?: Sat | undefined;
  readonly maxRiskSat?: Sat | undefined;
  /** The API accepts the alias of any node as a payee, which is safe only with play money (default: see `findPayee`). */
  readonly trustsAliases?: boolean;
  /** The channels that the owner opens are private unless the call says otherwise (default: they are announced). */
  readonly opensPrivately?: boolean;
  /** The channels that the owner opens have zero-fee commitments if both sides support them (default: anchors). */
  readonly opensZeroFee?: boolean;
  /** The node refuses all zero-fee channels that peers open (default: see `zeroFeeRefusal`). */
  readonly refusesZeroFee?: boolean;
  /** The peers from which we accept zero-conf channels (default: none). */
  readonly zeroConfPeers?: readonly NodeId[];
  /** The node offers option_dual_fund (default: no). */
  readonly dualFunding?: boolean;
  /** Our contributions to dual-funded channels that peers open (default: none). */
  readonly contributions?: ContributionRule | undefined;
  /** Only these peers may begin a splice (default: all). */
  readonly splicePeers?: readonly NodeId[] | undefined;
  /** The access tokens that LSPs require from us (default: none). */
  readonly providerTokens?: ReadonlyMap<NodeId, string>;
  /** The cold storage wallet (default: all funds stay in the node's wallet). */
  readonly cold?: (Omit<ColdWallet, 'descriptor'> & { readonly descriptor: string }) | undefined;
  /** The node does not offer `option_simple_close`, so the opener pays for each mutual close. */
  readonly legacyClose?: boolean;
  /** Overrides the network's default policy for stream channels (`marginsOf`). */
  readonly streamMargins?: Partial<StreamMargins>;
  readonly forwardingPolicy: ChosenPolicy;
  /** The rate limit on updates of balance-dependent fees (default `DEFAULT_UPDATE_RATE`). */
  readonly feeUpdateRate?: UpdateRate;
  /** The share of a channel that one peer's forwards may use (default `DEFAULT_PEER_SHARES`). */
  readonly peerShares?: PeerShares;
  readonly journalLimits?: JournalLimits;
  /** See `SigningDelay`. Disabled by default, since a test's clock may stand still. */
  readonly signingDelayMs?: number;
  /** The router's weights for fees, time and failure risk (default `DEFAULT_WEIGHTS`). */
  readonly weights?: Weights;
  readonly profile: {
    readonly alias: string;
    readonly rgbColor: Uint8Array;
    /** The addresses (host:port) to announce. If empty, the node announces its listening addresses. */
    readonly announce: readonly string[];
    /** If true, the `node_announcement` names no address. */
    readonly isUnlisted?: boolean;
  };
  readonly peerTiming?: Partial<PeerTiming>;
  readonly announcerTimes?: Partial<AnnouncerTimes>;
  /** The wallet's gap limit, which also applies to a restore. Simulations use a small value to save time. */
  readonly addressGap?: number;
  /** The type of the wallet's new addresses and of its change (default: P2WPKH). */
  readonly addressType?: AddressType;
  /** The file of the channel backup. Without it no backup is kept. */
  readonly backupFile?: BackupFile;
  /** Describes the corruption, if the database had to be rebuilt before this start. */
  readonly repaired?: string | undefined;
  /** The names of the damaged rows that the owner has accepted. They raise no alarm. */
  readonly acceptedDamage?: ReadonlySet<string>;
  /** What to restore at startup, from a backup or an existing seed. */
  readonly recovery?: Recovery;
  /** Runs the callback soon, but never synchronously. A daemon uses `setImmediate`. */
  readonly schedule: (run: () => void) => void;
  /** Runs the callback once pending messages have been sent. If omitted, the node does not precompute keys. */
  readonly whenIdle?: (run: () => void) => void;
  /** Called when the node cannot go on, for example because its store fails. */
  readonly onFatal: (error: unknown) => void;
}
