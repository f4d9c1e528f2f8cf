/** All tests get this mesh. The customer pays the shop through a hub, and the shop's node has a bad day. */
export const meshOptions = {
  channels: [
    ['customer', 'hub', 1_000_000n],
    ['hub', 'shop', 1_000_000n],
  ],
  rates: { sources: ['fixed:100000usd'] },
  unreliable: { seed: 'monday', nodes: ['shop'] },
} as const;
