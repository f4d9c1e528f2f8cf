import { describe, expect, it } from 'vitest';
import type { Lifecycle } from '../../../../machines/channel/lifecycle.ts';
import { defaultPolicy } from '../../../../machines/channel/policy.ts';
import type { ChannelManager } from '../../../../src/lightning/channels/channel-manager.ts';
import type { ChannelUpdates } from '../../../../src/lightning/gossip/own/channel-updates.ts';
import { channelDirectory } from '../../../../src/lightning/payments/switch/channel-directory.ts';
import type { ForwardingPolicies } from '../../../../src/lightning/policies/forwarding-policies.ts';
import { ChannelGraph } from '../../../../src/lightning/routing/graph/channel-graph.ts';
import { addHtlc, ChannelPair, crossSign, reachNormal } from '../../../harness/channel/pair.ts';

/** What the node says of the HTLCs of a channel in that state, which holds 300 sat of dust and 50,000 sat more. */
function unwelcome(
  lifecycle: Lifecycle,
  { maxDustHtlcExposureMsat = 1_000_000n, isFunded = true, isChainOld = false } = {},
): boolean[] {
  const pair = new ChannelPair();
  reachNormal(pair);
  for (const amountMsat of [300_000n, 50_000_000n]) addHtlc(pair.alice, amountMsat);
  crossSign(pair);
  const { data, htlcs } = pair.bob.actor.getSnapshot().context;
  const channels = { get: (index: number) => (index === 1 ? { data, htlcs, lifecycle, isFunded } : undefined) };
  const directory = channelDirectory({
    channels: channels as unknown as ChannelManager,
    policies: {} as ForwardingPolicies,
    updates: {} as ChannelUpdates,
    channelPolicy: { ...defaultPolicy, maxDustHtlcExposureMsat },
    risk: { isCrowdedOut: () => false, mayAccept: () => true, mayForward: () => true },
    graph: new ChannelGraph(),
    featuresOf: () => new Uint8Array(),
    blockHeight: () => 0,
    currentHeight: () => 0,
    delayedUpdate: () => undefined,
    announceUnusable: () => {},
    isChainOld: () => isChainOld,
  });
  const received = htlcs.inState('RCVD_ADD_ACK_REVOCATION').map(({ details }) => details);
  expect(received).toHaveLength(2);
  expect(directory.mustRejectHtlc(2, received[0]!, { purpose: 'invoice' })).toBe(true);
  return received.map((htlc) => directory.mustRejectHtlc(1, htlc, { purpose: 'invoice' }));
}

describe('received HTLCs that must not go on nor be taken (BOLT 2)', () => {
  it('are none in a channel that works and holds little dust', () => {
    expect(unwelcome('normal')).toEqual([false, false]);
  });

  it('are dust beyond the bound', () => {
    expect(unwelcome('normal', { maxDustHtlcExposureMsat: 299_999n })).toEqual([true, false]);
  });

  it('are all while a reorg has taken its funding out of the chain', () => {
    expect(unwelcome('normal', { isFunded: false })).toEqual([true, true]);
  });

  it('are all while the chain stands still: by its old height, one that has expired looks good', () => {
    expect(unwelcome('normal', { isChainOld: true })).toEqual([true, true]);
  });

  const over: readonly Lifecycle[] = ['shuttingDown', 'failed', 'closing', 'fallenBehind', 'closed'];
  it.each(over)('are all in a channel that is %s', (lifecycle) => {
    expect(unwelcome(lifecycle)).toEqual([true, true]);
  });
});
