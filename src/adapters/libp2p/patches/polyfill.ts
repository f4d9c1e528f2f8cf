import { withResolvers } from '../../../common/runtime/with-resolvers.ts';

/** libp2p 3 calls `Promise.withResolvers`. This adds it for the whole process, so it is called only when a mesh starts. */
export function polyfillWithResolvers(): void {
  if (Object.hasOwn(Promise, 'withResolvers')) return;
  Object.defineProperty(Promise, 'withResolvers', { configurable: true, writable: true, value: withResolvers });
}
