/**
 * Chooses from the nodes' events the HTLCs to show on the mesh. Each appears once on its way out, and once on its way
 * back.
 */
import type { EventOf } from '../../api/types.ts';

/** This many HTLCs are remembered, so that only the first event of each direction is shown. */
const MOST = 4_000;

export interface Pulse {
  /** The node from which the HTLC moves away, or to which it returns. */
  readonly fromId: string;
  readonly isReturn: boolean;
}

/**
 * Says which events of HTLCs to show. Both ends of a channel may report an HTLC. In a cluster, only the report of the
 * offering end counts.
 */
export class PulseFilter {
  readonly #seen = new Map<string, 'added' | 'removed'>();

  pulseOf(event: EventOf<'htlc'>, tellerId: string, peerId: string, isBothTold: boolean): Pulse | undefined {
    const { channelId, htlcId, direction, state } = event;
    if (isBothTold && direction === 'received') return undefined;
    const fromId = direction === 'offered' ? tellerId : peerId;
    const key = `${tellerId} ${channelId} ${htlcId} ${direction}`;
    const step = state.includes('REMOVE') ? 'removed' : 'added';
    const earlier = this.#seen.get(key);
    if (earlier === step || earlier === 'removed') return undefined;
    this.#seen.delete(key);
    this.#seen.set(key, step);
    const [oldest] = this.#seen.keys();
    if (this.#seen.size > MOST && oldest !== undefined) this.#seen.delete(oldest);
    return { fromId, isReturn: step === 'removed' };
  }
}
