/** Further ways of a request are ignored, since each way takes time and may contact another server. */
export const MAX_WAYS = 8;

/** Says why none of the ways of a payment request could be paid. `causes` has the name of each way with its cause. */
export function everyWayFailed(causes: readonly (readonly [name: string, cause: string])[]): string {
  const list = causes.map(([name, cause], index) => `(${index + 1}) ${name}: ${cause.replace(/\.$/, '')}`);
  return `no way to pay has worked. ${list.join('. ')}`;
}
