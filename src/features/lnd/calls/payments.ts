import type { Served } from '../method.ts';

export const paymentCalls: readonly Served[] = [];
