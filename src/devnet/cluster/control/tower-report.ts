import type { Logger } from '../../../common/logging.ts';
import type { MeshTower } from './contract.ts';
import type { ControlledDaemon } from './controlled-node.ts';

/** Keeps what the cluster's tower said last about its nodes and about cheaters. */
export class TowerReport {
  readonly #tower: ControlledDaemon;
  readonly #logger: Pick<Logger, 'debug'>;
  #said: Pick<MeshTower, 'watches' | 'breaches'> = { watches: [], breaches: [] };

  constructor(tower: ControlledDaemon, logger: Pick<Logger, 'debug'>) {
    this.#tower = tower;
    this.#logger = logger;
  }

  get last(): MeshTower {
    const { name, state, apiPort } = this.#tower;
    const watches = this.#said.watches.map((node) => ({ ...node, connected: node.connected && state === 'up' }));
    return { name, state, apiPort, watches, breaches: this.#said.breaches };
  }

  /** Asks the tower again, if it runs. Never rejects. */
  async refresh(): Promise<void> {
    if (this.#tower.state !== 'up') return;
    try {
      const { ownNodes, breaches } = await this.#tower.client.towerguests();
      this.#said = {
        watches: ownNodes.map(({ nodeId, connected, numChannels }) => ({ nodeId, connected, numChannels })),
        breaches: breaches.map((breach) => ({ ...breach, amountSat: breach.amountSat.toString() })),
      };
    } catch (error) {
      this.#logger.debug({ err: error }, 'the tower does not answer');
    }
  }
}
