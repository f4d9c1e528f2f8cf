import type { Msat } from '../../../../protocols/units.ts';
import { clampMsat } from '../msat.ts';
import type { RouteRequest } from '../route-request.ts';
import { directionKeyOf, type ChannelDirection, type Direction } from './channel.ts';

/** A request may exclude a channel for every amount, or only from some amount on. */
export class ExcludedChannels {
  readonly #channels: ReadonlySet<bigint>;
  readonly #directions = new Map<bigint, ChannelDirection>();
  /** These directions are excluded for large amounts only. They may be asked for at most `mostMsat`. */
  readonly #caps = new Map<bigint, ChannelDirection & { readonly mostMsat: Msat }>();
  readonly #reserved: RouteRequest['reserved'];

  constructor({ exclude = {}, reserved = [] }: RouteRequest) {
    this.#channels = new Set(exclude.channels);
    this.#reserved = reserved;
    for (const { fromMsat, ...edge } of exclude.directions ?? []) {
      const key = directionKeyOf(edge);
      if (fromMsat === undefined) this.#directions.set(key, edge);
      else if (fromMsat <= (this.#caps.get(key)?.mostMsat ?? fromMsat))
        this.#caps.set(key, { ...edge, mostMsat: fromMsat - 1n });
    }
  }

  has(edge: ChannelDirection): boolean {
    // Large nodes have thousands of channels and most payments exclude nothing, so this case must be fast.
    if (this.#channels.size === 0 && this.#directions.size === 0) return false;
    return this.#channels.has(edge.shortChannelId) || this.#directions.has(directionKeyOf(edge));
  }

  /** Yields the directions that are excluded for every amount. */
  *directions(): IterableIterator<ChannelDirection> {
    for (const shortChannelId of this.#channels) {
      for (const direction of [0, 1] as Direction[]) yield { shortChannelId, direction };
    }
    yield* this.#directions.values();
  }

  capped(): Iterable<ChannelDirection> {
    return this.#caps.values();
  }

  /** Returns the most that a direction may be asked for in total, with what it holds for parts in flight. */
  capOf(edge: ChannelDirection): number {
    const key = directionKeyOf(edge);
    const cap = this.#caps.get(key);
    if (cap === undefined) return Infinity;
    const held = this.#reserved?.filter((other) => directionKeyOf(other) === key) ?? [];
    return clampMsat(held.reduce((sum, { amountMsat }) => sum + amountMsat, cap.mostMsat));
  }
}
