import type { Served } from '../method.ts';

export const walletCalls: readonly Served[] = [];
