/** Tries the policy controls of the Validating Lightning Signer for payments and forwards. See signer-vls.test.ts. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { localCommitment } from '../../machines/channel/commitments/requests.ts';
import { fundingOf, negotiated } from '../../machines/channel/context.ts';
import { defaultPolicy } from '../../machines/channel/policy.ts';
import { fundingOutput } from '../../machines/commitment/funding.ts';
import type { RequestOf } from '../../protocols/signer/messages.ts';
import { Bench, THIEFS_ADDRESS, WALLET_SAT, type Opening } from '../harness/signer/bench.ts';
import { THIEF } from '../harness/thief/loot.ts';

/** This amount is above the default spending limit, so only a covered forward may have it. */
const LARGE_SAT = 400_000n;

async function forwardFrom(bench: Bench, from: number, to: number): Promise<string> {
  const { outgoing, incoming } = await bench.incoming(from, LARGE_SAT);
  return bench.offer(to, 'node', [outgoing], incoming);
}

describe('a forward', () => {
  it('policy-commitment-htlc-routing-balance: needs a committed incoming HTLC that is large enough and unused', async () => {
    const { bench, ours, theirs } = await Bench.withChannels();
    const { outgoing, incoming } = await bench.incoming(theirs, LARGE_SAT);
    const larger = { ...outgoing, amountMsat: outgoing.amountMsat + 1n };

    expect(await bench.offer(ours, 'node', [outgoing])).toBe('spending_limit');
    expect(await bench.offer(ours, 'node', [larger], incoming)).toBe('spending_limit');
    expect(await bench.offer(ours, 'node', [outgoing, outgoing], incoming)).toBe('spending_limit');
    expect(await bench.offer(ours, 'node', [outgoing], incoming)).toBe('done');
    expect(await bench.offer(ours, 'node', [outgoing], incoming)).toBe('spending_limit');
    await bench.offer(theirs, 'peer', [{ ...outgoing, cltvExpiry: outgoing.cltvExpiry + 34 }], undefined, 2);
    expect(await bench.offer(ours, 'node', [outgoing], { ...incoming, id: 1n })).toBe('spending_limit');
  });

  it('policy-commitment-htlc-offered-hash-matches: needs the same payment hash', async () => {
    const { bench, ours, theirs } = await Bench.withChannels();
    const { incoming } = await bench.incoming(theirs, LARGE_SAT);

    expect(await bench.offer(ours, 'node', [bench.htlc(LARGE_SAT)], incoming)).toBe('spending_limit');
  });

  it('policy-commitment-htlc-cltv-range, policy-htlc-cltv-range: needs expiries that can be enforced', async () => {
    const { bench, ours, theirs } = await Bench.withChannels();
    const { outgoing, incoming } = await bench.incoming(theirs, LARGE_SAT);
    const offer = (cltvExpiry: number, id = 0n) =>
      bench.offer(ours, 'node', [{ ...outgoing, cltvExpiry }], { ...incoming, id });
    await bench.offer(theirs, 'peer', [{ ...outgoing, cltvExpiry: 499_999_999 }]);

    expect(await offer(outgoing.cltvExpiry + 1)).toBe('spending_limit');
    expect(await offer(bench.mesh.chain.height - 2)).toBe('spending_limit');
    expect(await offer(bench.mesh.chain.height + 2_019, 1n)).toBe('spending_limit');
    expect(await offer(500_000_000, 1n)).toBe('channel_state');
    expect(await bench.offer(theirs, 'peer', [{ ...bench.htlc(5_000n), cltvExpiry: 500_000_000 }])).toBe(
      'channel_state',
    );
  });

  it('policy-commitment-htlc-inflight-limit: is not covered beyond max_forwards_sat', async () => {
    const { bench, ours, theirs } = await Bench.withChannels({ maxForwardsSat: 500_000n });

    expect(await forwardFrom(bench, theirs, ours)).toBe('done');
    expect(await forwardFrom(bench, theirs, ours)).toBe('spending_limit');
    expect(bench.reason).toContain('max_forwards_sat');
  });

  it('policy-no-routing: is never covered if max_forwards_sat is 0', async () => {
    const { bench, ours, theirs } = await Bench.withChannels({ maxForwardsSat: 0n });

    expect(await forwardFrom(bench, theirs, ours)).toBe('spending_limit');
  });

  describe('policy-commitment-htlc-received-spends-active-utxo', () => {
    it('is not covered by a channel that is shallow, or that a reorg has removed', async () => {
      const { bench, ours } = await Bench.withChannels();
      const shallow = await bench.open({ by: 'peer' }, 2);
      expect(await forwardFrom(bench, shallow, ours)).toBe('spending_limit');

      await bench.mine(1);
      bench.mesh.chain.reorg(3);
      await bench.mesh.everybodySees();
      expect(await forwardFrom(bench, shallow, ours)).toBe('spending_limit');
    });

    it.each([{ amountSat: 999_999n }, { script: THIEFS_ADDRESS }])(
      'ends a channel with a false output (%#)',
      async (lie) => {
        const bench = await Bench.start();
        const fundedBy: Opening['fundedBy'] = (output) => bench.outsidePayment({ ...output, ...lie });
        const channelIndex = await bench.open({ by: 'peer', fundedBy });

        expect(await bench.ask({ type: 'announce', channelIndex, shortChannelId: 1n })).toBe('channel_closed');
      },
    );

    it("is not covered by a channel that names another channel's funding output", async () => {
      const { bench, ours, theirs } = await Bench.withChannels();
      const draft = bench.draft({ by: 'peer', funding: fundingOf(negotiated(bench.channel(theirs).data)) });
      await bench.begin(draft);
      await bench.mine(3);

      expect(await forwardFrom(bench, draft.index, ours)).toBe('spending_limit');
    });

    it('is not covered by a coinbase output that is immature', async () => {
      const { bench, ours } = await Bench.withChannels();
      const index = bench.context.store.nextIndex;
      const keys = [bench.context.keys, THIEF].map((each) => each.channel(index).publicKeys.fundingPubkey);
      const { scriptPubkey } = fundingOutput(keys[0] as Uint8Array, keys[1] as Uint8Array);
      const block = bench.mesh.chain.embedded.generateBlock([], scriptPubkey, false);
      const coinbase = block.transactions[0]?.transaction;
      const fundingSatoshis = coinbase?.outs[0]?.value ?? 0n;
      const funding = { txid: coinbase?.getHash() as Uint8Array, outputIndex: 0 };
      const remote = { channelReserveSatoshis: 10_000n };
      await bench.begin(
        bench.draft({ by: 'peer', fundingSatoshis, funding, remote, fundedBy: () => bench.walletPayment([]) }),
      );
      bench.mesh.chain.embedded.generateBlock([], scriptPubkey, true);
      await bench.mine(10);

      expect(negotiated(bench.channel(index).data).confirmation).toMatchObject({ transactionIndex: 0 });
      expect(await forwardFrom(bench, index, ours)).toBe('spending_limit');
    });
  });

  it('policy-commitment-spends-active-utxo: an unfunded channel repays no forward, and a spent one takes no update', async () => {
    const { bench, ours, theirs } = await Bench.withChannels();
    const unfunded = bench.draft({ by: 'peer', fundedBy: () => bench.walletPayment([]) });
    await bench.begin(unfunded);
    await bench.forward(unfunded.index, ours, 60_000n);
    expect(bench.context.ledger.remaining('payments')).toBe(40_000_000n);

    bench.thief.loot.publish(bench.dossier(theirs), 'latest');
    await bench.mine(1);
    expect(await bench.offer(theirs, 'peer', [bench.htlc(5_000n)])).toBe('channel_closed');
  });

  it('policy-routing-balanced: the signer claims the incoming HTLC on chain if the node keeps it', async () => {
    const { bench, ours, theirs } = await Bench.withChannels();
    const { outgoing, incoming } = await bench.incoming(theirs, LARGE_SAT);
    const fail = () => bench.update(theirs, 'node', { removals: [{ id: 0n, paymentPreimage: undefined }] });
    await bench.offer(ours, 'node', [outgoing], incoming);
    expect(await fail()).toBe('forward_pending');
    await bench.update(ours, 'peer', { removals: [{ id: 0n, paymentPreimage: bench.preimageOf(outgoing) }] });
    expect(await fail()).toBe('forward_pending');
    await bench.mine(45);
    await bench.closeAll();

    expect(WALLET_SAT - bench.ownerSat).toBeLessThan(15_000n);
  });

  it.each([
    ['has not expired', 'latest', 1, 'forward_pending'],
    ['has expired', 'latest', 10, 'signer_behind'],
    ['has expired in a commitment that no miner takes', undefined, 10, 'signer_behind'],
    ['is missing from a revoked commitment', 'previous', 1, 'signer_behind'],
  ] as const)('keeps its incoming HTLC if the outgoing HTLC is on chain and %s', async (_, which, blocks, rule) => {
    const { bench, ours, theirs } = await Bench.withChannels();
    // At the bench's own depths, one confirmation would settle the outgoing HTLC.
    bench.signer.channelPolicy = () => defaultPolicy;
    await bench.restart();
    expect(await forwardFrom(bench, theirs, ours)).toBe('done');
    if (which === undefined) {
      bench.thief.marketPerKw = 10_000_000;
      await bench.ask({ type: 'forceClose', channelIndex: ours });
    } else bench.thief.loot.publish(bench.dossier(ours), which);
    await bench.mine(blocks);

    expect(bench.channel(ours).data.ending === undefined).toBe(which === undefined);
    expect(await bench.update(theirs, 'node', { removals: [{ id: 0n, paymentPreimage: undefined }] })).toBe(rule);
  });
});

describe('a payment', () => {
  it('policy-commitment-payment-settled-preimage: lowers our balance only against the preimage', async () => {
    const { bench, ours } = await Bench.withChannels();
    await bench.offer(ours, 'node', [bench.htlc(50_000n)]);
    const removals = [{ id: 0n, paymentPreimage: new Uint8Array(32) }];

    expect(await bench.update(ours, 'peer', { removals })).toBe('channel_state');
    expect(bench.reason).toContain('preimage');
  });

  it('policy-routing-deltas-only-htlc: refuses a commitment that moves a balance without an HTLC', async () => {
    const { bench, ours } = await Bench.withChannels();
    const { requester } = bench.thief;
    await bench.update(ours, 'node', { feeratePerKw: 300 });
    const honest = requester.sent.at(-1);
    await bench.update(ours, 'node', { feeratePerKw: 400 }, 2);
    const point = bench.context.keys.channel(ours).perCommitmentPoint(2);
    const { data, htlcs } = bench.channel(ours);
    const next = localCommitment(negotiated(data), htlcs, () => point, 'next');
    const spec = { ...next.spec, toLocalMsat: 500_000_000n, toRemoteMsat: 500_000_000n };
    const signatures = requester.signaturesFor(ours, { ...next, spec });

    expect(await bench.ask({ ...(honest as RequestOf<'revoke'>), number: 2, ...signatures })).toBe('channel_state');
    expect(bench.reason).toContain('signature');
  });

  it('policy-commitment-payment-velocity: counts for 24 hours, across a restart', async () => {
    const { bench, ours } = await Bench.withChannels();
    const htlc = bench.htlc(60_000n);
    const pay = () => bench.offer(ours, 'node', [htlc]);
    expect(await pay()).toBe('done');
    await bench.update(ours, 'peer', { removals: [{ id: 0n, paymentPreimage: bench.preimageOf(htlc) }] });
    bench.signer.crash();
    await bench.thief.requester.revive();
    bench.listen();

    bench.signer.clockSkewMs += 24 * 3_600_000 - 60_000;
    expect(await pay()).toBe('spending_limit');
    bench.signer.clockSkewMs += 11 * 60_000;
    expect(await pay()).toBe('done');
  });

  it('policy-velocity-transferred: is refunded only when its failure is irrevocable', async () => {
    const { bench, ours } = await Bench.withChannels();
    const remainingSat = () => bench.context.ledger.remaining('payments') / 1_000n;
    await bench.offer(ours, 'node', [bench.htlc(60_000n)]);
    await bench.update(ours, 'peer', { removals: [{ id: 0n, paymentPreimage: undefined }] }, 2);
    expect(remainingSat()).toBe(40_000n);

    await bench.thief.requester.revoked(ours);
    expect(remainingSat()).toBe(100_000n);
  });

  it('policy-merchant-no-sends: is refused with a limit of 0, while the node can still receive', async () => {
    const { bench, ours, theirs } = await Bench.withChannels({ dailyLimitSat: 0n });

    expect(await bench.offer(ours, 'node', [{ ...bench.htlc(0n), amountMsat: 1n }])).toBe('spending_limit');
    expect(await bench.offer(theirs, 'peer', [bench.htlc(50_000n)])).toBe('done');
  });
});
