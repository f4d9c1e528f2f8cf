import type { Output } from './contract.ts';

/**
 * Tells whether `getinfo` comes from a daemon that runs no node, so that its counts are all zero and mean nothing. That
 * is also true of a new leader until it has loaded the node.
 */
export const isWithoutNode = ({
  failover,
  startup,
  chainBackend,
}: Pick<Output<'getinfo'>, 'failover' | 'startup' | 'chainBackend'>): boolean =>
  failover !== undefined && (failover.role !== 'leader' || (startup !== undefined && chainBackend === undefined));
