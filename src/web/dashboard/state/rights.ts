/** Knows what the tab's token may do, so that the page offers nothing else. The node still checks each call. */
import { effect, signal } from '@preact/signals';
import { needs } from 'virtual:api-methods';
import type { Needs } from '../../../api/rights.ts';
import { nodeClient, served } from '../api/server.ts';
import { token } from '../api/session.ts';
import type { MethodName, Output } from '../api/types.ts';

const known = signal<{ readonly of: string; readonly rights: Output<'showtoken'> } | undefined>(undefined);

/** Returns undefined until the node has answered. Clusters and towers have no restricted tokens. */
export function rights(): Output<'showtoken'> | undefined {
  if (served.value?.kind !== 'node') return { all: true };
  return known.value?.of === token.value ? known.value?.rights : undefined;
}

export function may(name: MethodName): boolean {
  const { all = false, token: limits } = rights() ?? {};
  const needed = (needs as Record<MethodName, Needs>)[name];
  return all || (needed !== 'all' && needed.some((right) => limits?.can.includes(right)));
}

const RETRY_MS = 2_000;

/** Asks for the rights of each new token until the node answers. Call this only once. */
export function followRights(): void {
  const tries = signal(0);
  effect(() => {
    const of = token.value;
    if (of === undefined || rights() !== undefined) return;
    void tries.value;
    nodeClient()
      .call('showtoken', {})
      .then(
        (answer) => (known.value = { of, rights: answer }),
        () => setTimeout(() => tries.value++, RETRY_MS),
      );
  });
}
