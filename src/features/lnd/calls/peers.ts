import type { Served } from '../method.ts';

export const peerCalls: readonly Served[] = [];
