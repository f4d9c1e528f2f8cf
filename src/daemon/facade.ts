/** Describes what the daemon uses of a node: the daemon starts one and serves its API, events and metrics. */
import type { FailoverInfo } from '../api/contract/failover.ts';
import type { Sync } from '../api/contract/sync.ts';
import type { NodeOptions } from '../api/core-parts.ts';
import type { NodeEvents } from '../api/events.ts';
import type { LightBackend } from '../bitcoin/chain/chain.ts';
import type { Logger } from '../common/logging.ts';
import type { NodeApi, TowerApi } from '../features/all/contract.ts';
import type { LndService } from '../features/lnd/serving/service.ts';
import type { RateSource } from '../lightning/rates/rate.ts';
import type { Config } from './config/config.ts';
import type { LimitedTokens } from './http/guard.ts';

/** Metrics in Prometheus' text format. */
export interface MetricsText {
  readonly contentType: string;
  readonly text: string;
}

export interface RunningNode {
  readonly api: NodeApi & TowerApi;
  readonly events: NodeEvents;
  readonly tokens: LimitedTokens;
  /** Returns metrics of the node and its process for Prometheus. */
  metrics(): Promise<MetricsText>;
  /**
   * Resolves once the node takes part in its networks. It may have to wait long for its chain. Meanwhile its API
   * answers, but refuses every change with an `ApiError` of kind `unavailable`.
   */
  readonly up: Promise<void>;
  /** Says what the node does if it is not up yet, such as `waits for bitcoind: block 7 of 216`. */
  startup(): Promise<string | undefined>;
  /** Says how far the node has come while it lacks blocks, also after it is up. */
  sync?(): Promise<Sync | undefined>;
  /** Returns role and lag, if the node keeps its log in PostgreSQL. */
  failover?(): FailoverInfo;
  /** Returns what runs the calls of lnd's API, if that is on and this daemon runs the node. */
  lnd?(): LndService | undefined;
  /** What `doctor` needs beside the API. A node in a simulation has none of it. */
  readonly premises?: { readonly config: Config; readonly light: LightBackend | undefined };
  /**
   * Resolves when everything begun is on disk, and links, chain and store are closed. May be called more than once.
   * After it is called, the API's functions reject with an `ApiError` of kind `unavailable`.
   */
  stop(): Promise<void>;
  /** Rejects when the node cannot continue, with the reason (a failed store, a lost lock). Never resolves. */
  readonly failed: Promise<never>;
}

/** Holds what a start should restore, from files that the user names. */
export interface RecoveryFiles {
  /** The 24 words of the seed. */
  readonly seedWords?: string;
  /** A channel backup. */
  readonly backup?: string;
  /** The height from which to search the chain for the wallet's UTXOs, unless a backup gives an earlier one. */
  readonly rescanFrom?: number | undefined;
  /** How many addresses beyond the last paid one that search looks at. */
  readonly rescanGap?: number | undefined;
}

/** Makes the node a gateway of a test cluster's stand-ins. */
export interface Gateway extends Pick<NodeOptions, 'bridge'> {
  readonly nodeKey: Uint8Array;
}

/**
 * The type of the functions in `src/daemon/start-node.ts` and `start-tower.ts`. It resolves once the node answers its API. It rejects with a
 * `RunnelError` whose message tells the user what is wrong (a locked or damaged data folder, a wrong passphrase,
 * another chain). It does not wait for a bitcoind that is offline, starting or catching up: see `RunningNode.up`. If
 * `signal` is aborted, the start ends and rejects with the signal's reason.
 */
export type StartNode = (
  config: Config,
  logger: Logger,
  signal?: AbortSignal,
  recovery?: RecoveryFiles,
  appRates?: readonly RateSource[],
  gateway?: Gateway,
) => Promise<RunningNode>;
