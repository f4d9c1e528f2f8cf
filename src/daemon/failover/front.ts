import { displayHash, bytesOf, hexOf } from '../../../protocols/hex.ts';
import { peerIdFromNodeId } from '../../../protocols/ids.ts';
import { ApiError } from '../../api/errors.ts';
import type { EventHub } from '../../api/events.ts';
import { TokenStore } from '../../api/tokens/token-store.ts';
import { CHAIN_HASHES } from '../../bitcoin/chain/chain-hashes.ts';
import type { Signer } from '../../bitcoin/keys/signer-api.ts';
import { alarmAdvice } from '../../common/alarms/alarm-advice.ts';
import type { AlarmCode } from '../../common/alarms/alarms.ts';
import { GateClosedError } from '../../common/runtime/gate.ts';
import { StorageError } from '../../common/storage/database.ts';
import { methodNames, type MethodName, type NodeApi } from '../../features/all/contract.ts';
import type { Failover } from '../../features/failover/failover.ts';
import type { Host } from '../../features/failover/host.ts';
import { overriding } from '../../node/gate/overriding.ts';
import type { Config } from '../config/config.ts';
import type { RunningNode } from '../facade.ts';
import type { LimitedTokens } from '../http/guard.ts';

type Method = (...input: unknown[]) => Promise<unknown>;

export interface FrontOptions {
  readonly config: Config;
  readonly signer: Signer;
  readonly failover: Failover;
  readonly host: Host;
  readonly events: EventHub;
  readonly stopping: AbortSignal;
}

/** Passes the calls of the API to the node while there is one, and says who leads otherwise. */
export class Front {
  node: RunningNode | undefined;
  readonly api: RunningNode['api'];
  readonly tokens: LimitedTokens = {
    find: (secret) => this.node?.tokens.find(secret) ?? this.#ofCopy((tokens) => tokens.find(secret)),
    valid: (id) => this.node?.tokens.valid(id) ?? this.#ofCopy((tokens) => tokens.valid(id)),
    // Only open streams ask this, and without a node they carry nothing.
    isValid: (token) => this.node?.tokens.isValid(token) ?? true,
  };
  readonly #options: FrontOptions;
  /** Each of these ends a call that is under way. */
  readonly #calls = new Set<(error: Error) => void>();
  #wasLeader = false;
  /** These alarms concern the machine, so they outlast the nodes that it runs. */
  readonly #alarms = new Map<AlarmCode, { readonly message: string; readonly sinceMs: number }>();

  constructor(options: FrontOptions) {
    this.#options = options;
    const passed = methodNames.map((name) => [name, (...input: unknown[]) => this.#pass(name, input)]);
    const own: Pick<NodeApi, 'getinfo' | 'handover'> = {
      getinfo: async (input) => {
        const info = (await this.node?.api.getinfo(input)) ?? this.#infoWithoutNode();
        const alarms = [...this.#alarms].map(([code, alarm]) => ({ code, advice: alarmAdvice[code], ...alarm }));
        return { ...info, alarms: [...alarms, ...info.alarms] };
      },
      handover: async () => {
        if (options.failover.role !== 'leader') throw this.#refusal();
        return { leader: await options.failover.handOver(options.stopping) };
      },
    };
    this.api = { ...(Object.fromEntries(passed) as RunningNode['api']), ...own };
  }

  /** Says what the daemon does, unless its node is up. */
  async startup(): Promise<string | undefined> {
    return this.node === undefined ? this.#doing() : this.node.startup();
  }

  /** Must be called when the role or a problem may have changed. */
  update(): void {
    const { failover, events, host } = this.#options;
    const { role, problem } = failover.status;
    const timeMs = host.clock.now();
    // A standby has no other problem than its chain.
    const isStandby = role === 'standby';
    this.#setAlarm('log_unusable', isStandby ? undefined : problem, 'the log can be used again');
    this.#setAlarm('chain_away', isStandby ? problem : undefined, 'this machine no longer waits for its chain');
    this.#setAlarm('storage_repaired', failover.repaired);
    this.#setAlarm('storage_damaged', host.folder.damage, 'the database was rebuilt from the log');
    if (this.#wasLeader === (role === 'leader')) return;
    this.#wasLeader = role === 'leader';
    for (const end of this.#calls) end(new GateClosedError());
    const message = 'this daemon does not run the node';
    events.publish({ type: 'alarm', timeMs, code: 'not_leader', message, raised: !this.#wasLeader });
  }

  /** Raises an alarm, or ends it with the words `over` if there is no problem. */
  #setAlarm(code: AlarmCode, problem: string | undefined, over = ''): void {
    const { events, host } = this.#options;
    const [timeMs, before, raised] = [host.clock.now(), this.#alarms.get(code), problem !== undefined];
    if (problem !== undefined) this.#alarms.set(code, { message: problem, sinceMs: before?.sinceMs ?? timeMs });
    else this.#alarms.delete(code);
    if (raised !== (before !== undefined))
      events.publish({ type: 'alarm', timeMs, code, message: problem ?? over, raised });
  }

  #pass(name: MethodName, input: unknown[]): Promise<unknown> {
    const method = (this.node?.api as Partial<Record<MethodName, Method>> | undefined)?.[name];
    if (method === undefined) return Promise.reject(this.#refusal());
    return new Promise((resolve, reject) => {
      this.#calls.add(reject);
      void method(...input)
        .then(resolve, reject)
        .finally(() => this.#calls.delete(reject));
    });
  }

  #doing(): string {
    const { role, leader, problem } = this.#options.failover.status;
    if (role === 'leader') return 'is starting or stopping the node';
    if (role === 'standby')
      return leader === undefined ? 'is a standby, and sees no leader' : `is a standby of ${leader}`;
    return `${role === 'paused' ? 'is paused' : 'refuses to lead'}: ${problem}`;
  }

  #refusal(): ApiError {
    const { leader, role } = this.#options.failover.status;
    return new ApiError('unavailable', 'not_leader', `nothing was done, since this daemon ${this.#doing()}`, {
      details: { role, ...(role === 'standby' && { leader }) },
      hint: role === 'standby' ? 'send the request to the leader' : '`runnel doctor` shows whether you need to act',
    });
  }

  /**
   * Asks the working copy about a token, so that a standby's role and metrics can be read with one. The copy may lack a
   * new token, so an unknown one is sent to the leader.
   */
  #ofCopy<T>(ask: (tokens: TokenStore) => T | undefined): T | undefined {
    if (this.node !== undefined) return undefined;
    const { folder, clock, randomBytes } = this.#options.host;
    try {
      // Only the leader's records may change a working copy.
      const database = folder.database && overriding(folder.database, { migrate: () => {} });
      const found = database && ask(new TokenStore({ database, clock, randomBytes }));
      if (found !== undefined) return found;
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
    }
    // The caller may be unauthenticated, and so is not told why.
    throw new ApiError('unavailable', 'not_leader', 'nothing was done, since this daemon does not run the node');
  }

  #infoWithoutNode(): Awaited<ReturnType<NodeApi['getinfo']>> {
    const { config, signer } = this.#options;
    const nodeId = hexOf(signer.node.nodeId);
    return {
      nodeId,
      peerId: peerIdFromNodeId(signer.node.nodeId).toString(),
      alias: config.alias ?? nodeId.slice(0, 16),
      color: config.color,
      network: config.network,
      blockHeight: 0,
      blockHash: displayHash(bytesOf(CHAIN_HASHES[config.network])),
      syncedToChain: false,
      addresses: [],
      numPeers: 0,
      numActiveChannels: 0,
      numInactiveChannels: 0,
      numPendingChannels: 0,
      numClosingChannels: 0,
      numGraphNodes: 0,
      numGraphChannels: 0,
      alarms: [],
    };
  }
}
