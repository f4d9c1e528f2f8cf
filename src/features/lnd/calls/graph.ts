import type { Served } from '../method.ts';

export const graphCalls: readonly Served[] = [];
