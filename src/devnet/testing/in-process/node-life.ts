import { packageVersion } from '../../../adapters/process/version.ts';
import { Answerer, type MethodCall } from '../../../api/answerer.ts';
import { ApiError, ConnectionError } from '../../../api/errors.ts';
import type { Logger } from '../../../common/logging.ts';
import { apiOf } from '../../../daemon/daemon-api.ts';
import { noTowerApi } from '../../../daemon/tower-api.ts';
import { contract, type Api, type Contract, type MethodName } from '../../../features/all/contract.ts';
import { nodeApi, type Node } from '../../../features/all/node.ts';
import type { Mesh } from '../simulated/mesh.ts';
import type { MeshNode } from '../simulated/node.ts';
import type { LndPort } from './lnd-port.ts';
import type { Pace } from './pace.ts';
import { platform } from './platform.ts';

export const version = packageVersion();

/** A mesh in one process is made of these two, until a revert replaces both. */
export interface World<Mover = Pace> {
  readonly simulation: Mesh;
  readonly pace: Mover;
}

/** Answers the API of one process of a simulated node, to the typed client and over HTTP alike. */
export class NodeLife {
  readonly node: Node;
  readonly api: Api;
  readonly logger: Logger;
  readonly pace: Pick<Pace, 'quiet' | 'beginWaiting'>;
  readonly #simulated: MeshNode;
  readonly #simulation: Mesh;
  readonly #answerer: Answerer<Contract>;
  readonly #url: string;

  /** The node must be up. */
  constructor(
    { simulation, pace }: World<NodeLife['pace']>,
    simulated: MeshNode,
    { port, url, lnd }: { port: number; url: string; lnd?: Pick<LndPort, 'createMacaroon'> },
  ) {
    this.node = simulated.node;
    this.pace = pace;
    this.#simulated = simulated;
    this.#simulation = simulation;
    this.#url = url;
    const { events, clock, logger } = this.node.options;
    this.logger = Object.assign(logger, { level: 'debug' });
    this.api = apiOf(
      { api: { ...nodeApi(this.node), ...noTowerApi }, startup: async () => undefined },
      {
        version,
        logger,
        examine: platform.examine,
        createmacaroon: lnd && ((input) => lnd.createMacaroon(this, input)),
        setLogLevel: (level) => void (logger.level = level),
        place: () => ({ apiPort: port }),
        stop: () => void this.#stopAfterAnswer(),
      },
    );
    this.#answerer = new Answerer(contract, this.api, events, clock);
  }

  get isOver(): boolean {
    return !this.#simulated.isUp || this.#simulated.node !== this.node;
  }

  get isReady(): boolean {
    return !this.isOver && this.#simulated.isReady;
  }

  /** Calls the listener when the process ends, unless the result is called before. */
  onEnd(listener: () => void): () => void {
    this.#simulated.endListeners.add(listener);
    return () => void this.#simulated.endListeners.delete(listener);
  }

  /** Answers once the mesh is quiet. Rejects with `ConnectionError` if the process ends before it has the answer. */
  async answer(call: MethodCall<MethodName>): Promise<unknown> {
    if (!this.#simulated.isReady) throw new ApiError('unavailable', 'node_starting', 'the node is not up yet');
    const { name } = this.#simulated;
    this.#simulation.trace(() => `${name} is called: ${call.name}`);
    const endWaiting = this.pace.beginWaiting();
    let forget = (): void => {};
    try {
      return await new Promise((resolve, reject) => {
        forget = this.onEnd(() =>
          reject(new ConnectionError('unreachable', this.#url, `${name} ended before it answered ${call.name}`)),
        );
        this.#answerer.answer(call).then(resolve, reject);
      });
    } catch (error) {
      this.#simulation.trace(() => `${name} fails ${call.name}: ${error instanceof Error ? error.message : error}`);
      throw error;
    } finally {
      forget();
      await this.pace.quiet();
      endWaiting();
    }
  }

  async #stopAfterAnswer(): Promise<void> {
    await this.pace.quiet();
    // The answer needs a pass of the event loop to leave by its socket.
    await this.pace.quiet();
    if (!this.isOver) await this.#simulated.stop();
  }
}
