/** Holds what the adapter's methods share. */
import type { NodeEvent } from '../../../../api/events.ts';
import type { Api, Input, MethodName } from '../../../../features/all/contract.ts';
import type { Driver } from '../driver.ts';
import type { Names } from './names.ts';
import type { Watcher } from './watcher.ts';

export interface Adapter {
  /** The implementation's name for people, such as `Core Lightning`. */
  readonly title: string;
  readonly alias: string;
  /** The `host:port` at which the node takes peers. */
  readonly address: string;
  /** The path of the script that runs the implementation's own command line for this node. */
  readonly commandPath: string;
  readonly driver: Driver;
  readonly names: Names;
  readonly watcher: Watcher;
  publish(event: NodeEvent): void;
  /** Returns the hash of the block at this height, which not every implementation tells. */
  blockHash(height: number): Promise<string>;
  apiPort(): number;
  /** Ends the node and the adapter. */
  stop(): void;
}

/** Each method lists the fields of its input that it obeys. A call with any other is refused, so none is ignored. */
export type Methods = {
  readonly [Name in MethodName]?: { readonly takes: readonly (keyof Input<Name>)[]; readonly answer: Api[Name] };
};

const DEFAULT_PAGE = 100;

/** Returns a page of a list that has the oldest entry first. The page has the newest first. */
export function pageOf<T>(all: readonly T[], { limit = DEFAULT_PAGE, offset = 0 }: Paging): T[] {
  return all.toReversed().slice(offset, offset + limit);
}

interface Paging {
  readonly limit?: number | undefined;
  readonly offset?: number | undefined;
}
