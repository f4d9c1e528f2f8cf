import type { Served } from '../method.ts';

export const forwardingCalls: readonly Served[] = [];
