import { RunnelError } from '../../../protocols/errors.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { isPeerAddress } from '../../common/input/peer-address.ts';
import type { Logger } from '../../common/logging.ts';
import type { PeerStore } from './peer-store.ts';

/**
 * The addresses of one peer: the one at which this node last reached it, and the one that the peer gave for itself. A
 * failure to read or write them on disk is logged and not thrown, since channels work without them.
 */
export class PeerAddresses {
  reached: string | undefined;
  #said: string | undefined;
  readonly #nodeId: NodeId;
  readonly #store: PeerStore;
  readonly #logger: Logger;
  /** Both addresses as they are in the database. */
  #saved: { readonly reached?: string | undefined; readonly said?: string | undefined } = {};

  constructor(nodeId: NodeId, { store, logger }: { readonly store: PeerStore; readonly logger: Logger }) {
    this.#nodeId = nodeId;
    this.#store = store;
    this.#logger = logger;
    this.#tried(() => {
      this.reached = store.address(nodeId);
      this.#said = store.saidAddress(nodeId);
      this.#saved = { reached: this.reached, said: this.#said };
    });
  }

  get said(): string | undefined {
    return this.#said;
  }

  /** Notes the address that the peer gave for itself, unless it cannot be read as one. */
  noteSaid(address: string): void {
    if (isPeerAddress(address)) this.#said = address;
  }

  /**
   * Returns the addresses in the order in which to try them. The peer's own word comes last, since it may be an address
   * inside the peer's network.
   */
  all(): string[] {
    return [...new Set([this.reached, this.#said])].filter((address) => address !== undefined);
  }

  save(): void {
    const { reached } = this;
    const said = this.#said;
    this.#tried(() => {
      if (reached !== undefined && reached !== this.#saved.reached) this.#store.saveAddress(this.#nodeId, reached);
      if (said !== undefined && said !== this.#saved.said) this.#store.saveSaidAddress(this.#nodeId, said);
      this.#saved = { reached, said };
    });
  }

  /** Removes the stored address that the peer gave for itself, once no channel needs it. */
  forgetSaid(): void {
    this.#tried(() => {
      this.#store.forgetSaidAddress(this.#nodeId);
      this.#saved = { reached: this.#saved.reached };
    });
  }

  #tried(use: () => void): void {
    try {
      use();
    } catch (error) {
      if (!(error instanceof RunnelError)) throw error;
      this.#logger.warn({ peer: this.#nodeId, err: error }, 'could not store or read the address of a peer');
    }
  }
}
