/**
 * Sets the clock of a cluster's process ahead, after a warp. The cluster loads this file first, with the distance in its
 * URL (`node --import shifted-clock.js?seconds=60`). A daemon has no setting or method for this, so the clock of a node
 * outside a cluster cannot be moved.
 */
const aheadMs = 1_000 * Number(new URL(import.meta.url).searchParams.get('seconds'));
const realNow = Date.now;
const now = (): number => realNow() + aheadMs;

Date.now = now;
globalThis.Date = new Proxy(Date, {
  construct: (target, args, newTarget) =>
    Reflect.construct(target, args.length > 0 ? args : [now()], newTarget) as Date,
});
