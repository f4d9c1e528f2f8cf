import type { Served } from '../method.ts';

export const channelCalls: readonly Served[] = [];
