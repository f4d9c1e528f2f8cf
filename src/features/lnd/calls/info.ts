import type { Served } from '../method.ts';

export const infoCalls: readonly Served[] = [];
