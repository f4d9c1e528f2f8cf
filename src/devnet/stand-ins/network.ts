/** A network of stand-ins: puts its parts together, saves and restores its state, and checks its balances. */
import { formatScid } from '../../../protocols/gossip/short-channel-id.ts';
import { decodeJson, encodeJson } from '../../../protocols/json.ts';
import { once } from '../../../protocols/once.ts';
import type { Msat, NodeId } from '../../../protocols/units.ts';
import type { RandomBytes } from '../../common/runtime/clock.ts';
import { MeshError } from '../testing/mesh-error.ts';
import { networkConditions } from './conditions.ts';
import { Gateways } from './gateways.ts';
import { HiddenBalances } from './hidden-balances.ts';
import type { KeyedGraph } from './keyed-graph.ts';
import type { Model } from './model.ts';
import { Payers, type PayerParts } from './payers.ts';
import { Relay, type RelayParts } from './relay.ts';
import type { SavedNetwork } from './saved.ts';
import { credit, emptyState, type NetworkState } from './state.ts';

/** The network needs these from its mesh. */
export interface Surroundings extends Pick<RelayParts, 'clocks' | 'chainHeight'> {
  readonly randomBytes: RandomBytes;
  /** Whether the mesh has a gateway for the node with this id in the file. */
  hasGateway(fileId: NodeId): boolean;
}

/** The parts that a revert replaces. */
export interface Run extends PayerParts {
  /** The router needs a graph of its own, which is made when a stand-in first pays. */
  readonly payers: () => Payers;
  /** Aborted when the run ends. */
  readonly signal: AbortSignal;
}

export class StandInNetwork {
  readonly keyed: KeyedGraph;
  readonly model: Model;
  readonly gateways = new Gateways((node, message) => this.#run.relay.fromGateway(node, message));
  readonly surroundings: Surroundings;
  #ending = new AbortController();
  #numSuspensions = 0;
  #run: Run;

  constructor(keyed: KeyedGraph, model: Model, surroundings: Surroundings) {
    this.keyed = keyed;
    this.model = model;
    this.surroundings = surroundings;
    this.#run = this.#begin(emptyState());
  }

  /** Throws `MeshError` while the mesh is stopped. */
  get run(): Run {
    this.#run.signal.throwIfAborted();
    return this.#run;
  }

  /** Ends all timers, and rejects the calls that wait for a payment. */
  stop(): void {
    this.#run.relay.stop();
    this.#ending.abort(new MeshError('mesh_stopped', 'the mesh was stopped, reverted, warped or saved in a snapshot'));
  }

  save(): SavedNetwork {
    const { state, clock } = this.#run;
    for (const [hash, { expiresAtMs }] of Object.entries(state.invoices))
      if (expiresAtMs <= clock.now()) delete state.invoices[hash];
    const { seed, fingerprint } = this.keyed;
    return { version: 1, seed, model: this.model, fingerprint: fingerprint(), state: encodeJson(state) };
  }

  restore({ state }: SavedNetwork): void {
    this.stop();
    this.#ending = new AbortController();
    this.#run = this.#begin(decodeJson(state) as NetworkState);
  }

  /** No new hold begins while `work` runs. */
  withoutHolds<Result>(work: () => Promise<Result>): Promise<Result> {
    this.#numSuspensions += 1;
    return work().finally(() => (this.#numSuspensions -= 1));
  }

  /** Returns what a node's real channels have gained by the HTLCs of its stand-in. That is 0 except for a gateway. */
  bridgedMsat(nodeId: NodeId): Msat {
    return this.#run.state.bridgedMsat[this.keyed.graph.nodeIndex(nodeId) ?? -1] ?? 0n;
  }

  /** Checks that each channel holds its capacity, and that each stand-in has what its payments and fees explain. */
  faults(): string[] {
    const { keyed, balances, state, relay } = this.#run;
    if (relay.htlcs.length > 0) return [`the stand-ins have ${relay.htlcs.length} HTLCs in flight`];
    const faults: string[] = [];
    const actualMsat = { ...state.bridgedMsat };
    for (const [key, movedMsat] of Object.entries(state.movedMsat)) {
      const edge = Number(key);
      const [ownMsat, otherMsat] = [balances.at(edge), balances.at(edge ^ 1)];
      credit(actualMsat, keyed.source(edge), movedMsat);
      if (ownMsat < 0n || ownMsat + otherMsat !== keyed.capacityMsat(edge))
        faults.push(`channel ${formatScid(keyed.shortChannelId(edge))} holds ${ownMsat} and ${otherMsat} msat`);
    }
    for (const node of Object.keys({ ...actualMsat, ...state.gainedMsat }).map(Number)) {
      const offMsat = (actualMsat[node] ?? 0n) - (state.gainedMsat[node] ?? 0n);
      if (offMsat !== 0n) faults.push(`the balance of stand-in ${keyed.fileId(node)} is off by ${offMsat} msat`);
    }
    return faults;
  }

  #begin(state: NetworkState): Run {
    const { keyed, model, gateways } = this;
    const { clocks, chainHeight, randomBytes, hasGateway } = this.surroundings;
    const isGatewayDown = (node: number): boolean | undefined =>
      hasGateway(keyed.fileId(node)) ? !gateways.isReady(node) : undefined;
    const balances = new HiddenBalances(keyed.graph, keyed.seed, model.balances, state.movedMsat);
    const graphState = { keyed, state, balances, conditions: networkConditions(keyed, model, state, isGatewayDown) };
    const mayHold = (): boolean => this.#numSuspensions === 0;
    const relay = new Relay({ ...graphState, clocks, chainHeight, gateways, mayHold });
    const parts = { ...graphState, relay, gateways, clock: clocks.work, randomBytes };
    return { ...parts, payers: once(() => new Payers(parts)), signal: this.#ending.signal };
  }
}

/** Resolves as the work does, unless the run ends first. */
export function within<Result>({ signal }: Run, work: Promise<Result>): Promise<Result> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(signal.reason);
    signal.addEventListener('abort', onAbort);
    void work.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort));
  });
}
