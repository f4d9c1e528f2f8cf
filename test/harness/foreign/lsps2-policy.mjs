#!/usr/bin/env node
/** Core Lightning sells channels only if a plugin like this one names the prices and the capacity. */
import { createInterface } from 'node:readline';

const DAY_MS = 86_400_000;
const policy = {
  'lsps2-policy-getpolicy': {
    policy_opening_fee_params_menu: [
      {
        min_fee_msat: '2000000',
        proportional: 10_000,
        valid_until: new Date(Date.now() + DAY_MS).toISOString(),
        min_lifetime: 4_320,
        max_client_to_self_delay: 2_016,
        min_payment_size_msat: '10000000',
        max_payment_size_msat: '400000000',
      },
    ],
  },
  'lsps2-policy-getchannelcapacity': { channel_capacity_msat: 500_000_000 },
};
const rpcmethods = Object.keys(policy).map((name) => ({ name, usage: '', description: name }));
const results = { getmanifest: { options: [], rpcmethods }, init: {}, ...policy };

for await (const line of createInterface({ input: process.stdin })) {
  if (line.trim() === '') continue;
  const { id, method } = JSON.parse(line);
  if (id !== undefined) process.stdout.write(`${JSON.stringify({ jsonrpc: '2.0', id, result: results[method] })}\n\n`);
}
