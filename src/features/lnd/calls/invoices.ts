import type { Served } from '../method.ts';

export const invoiceCalls: readonly Served[] = [];
