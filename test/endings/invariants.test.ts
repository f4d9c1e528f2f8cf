/** Each invariant that a running node checks is broken by an injected fault, in a forwarding node. */
// @module-tag long
import { describe, expect, it, vi } from 'vitest';
import { localCommitment } from '../../machines/channel/commitments/requests.ts';
import { negotiated } from '../../machines/channel/context.ts';
import { claimSignerOf } from '../../src/bitcoin/sweep/claim-signer.ts';
import { journalFaults } from '../../src/devnet/testing/simulated/invariants.ts';
import { channelOf, quiet, tell } from '../harness/endings/endings.ts';
import {
  countDiscards,
  frozenAlarms,
  heldForward,
  htlcSpender,
  inject,
  throwsAt,
  type Fault,
} from '../harness/endings/faults.ts';
import { forceClose } from '../harness/endings/forwarding-line.ts';
import { restart } from '../harness/losses/attacks.ts';
import { mineUntil, statuses } from '../harness/mesh/adversity.ts';

const at =
  (name: string, fault: Fault): Fault =>
  (step) =>
    step.name === name ? fault(step) : undefined;

describe('a step that breaks an invariant', () => {
  it.each<[string, Fault, RegExp]>([
    [
      'makes money',
      at('commitment_signed', ({ channel: { data } }) => ({ data: { toRemoteMsat: data.toRemoteMsat + 1n } })),
      /are not the capacity of 1000000 sat/,
    ],
    [
      'moves money without an HTLC',
      at('commitment_signed', ({ channel: { data } }) => ({
        data: { toLocalMsat: data.toLocalMsat - 1n, toRemoteMsat: data.toRemoteMsat + 1n },
      })),
      /our balance changed by -1 msat, but the settled HTLCs amount to 0 msat/,
    ],
    ...(['localCommitmentNumber', 'remoteCommitmentNumber', 'remoteRevocations'] as const).map(
      (name): [string, Fault, RegExp] => [
        `lowers ${name}`,
        at('commitment_signed', ({ before }) => ({ data: { [name]: before[name] - 1 } })),
        new RegExp(`${name} fell from 1 to 0`),
      ],
    ),
    [
      'revokes our commitment without storing the next one',
      at('commitment_signed', ({ before }) => ({ data: { localSignatures: before.localSignatures } })),
      /commitment 1 was revoked without the peer's signatures/,
    ],
    [
      'reports a pending HTLC as withdrawn',
      at('commitment_signed', ({ channel }) => ({
        effects: [
          { type: 'htlcReturned', htlc: channel.htlcs.get('offered', 0n)!.details, code: 'temporary_channel_failure' },
        ],
      })),
      /HTLC 0 was reported as failed while the channel still offers it/,
    ],
  ])('%s: its turn is discarded once, nothing is revoked, and an alarm says why', async (_what, fault, reason) => {
    const { mesh, forwarder, payee, holder, hash } = await heldForward();
    const { index, data } = channelOf(forwarder, payee);
    const discards = countDiscards(forwarder);
    inject(forwarder, payee, fault);
    await holder.answer(mesh, hash);
    await mesh.runFor(120_000);
    expect([discards(), frozenAlarms(forwarder)]).toEqual([1, [expect.stringMatching(reason)]]);
    const { toLocalMsat, toRemoteMsat, localCommitmentNumber, remoteCommitmentNumber, remoteRevocations } = data;
    expect(forwarder.node.channelStore.load(index)?.data).toMatchObject({
      toLocalMsat,
      toRemoteMsat,
      localCommitmentNumber,
      remoteCommitmentNumber,
      remoteRevocations,
    });
    expect(channelOf(payee, forwarder).data.remoteRevocations).toBe(localCommitmentNumber);
  });

  it('revokes a commitment that is broadcast: the channel keeps that commitment', async () => {
    const { mesh, forwarder, payee } = await heldForward();
    await tell(mesh, forwarder, payee, forceClose);
    const revoking: Fault = ({ before }) => ({
      data: {
        localCommitmentNumber: before.localCommitmentNumber + 1,
        localSignatures: { ...before.localSignatures! },
      },
    });
    inject(forwarder, payee, at('feeEstimate', revoking));
    await expect(tell(mesh, forwarder, payee, { type: 'feeEstimate', feeratePerKw: 5_000 })).rejects.toThrow(
      /commitment 1 was revoked after its broadcast/,
    );
    expect(channelOf(forwarder, payee).data.localCommitmentNumber).toBe(1);
  });

  it('broadcasts a revoked commitment: the signer refuses, and the channel closes with the latest one', async () => {
    const { mesh, forwarder, payee, holder, hash } = await heldForward();
    const { data, htlcs, keys } = channelOf(forwarder, payee);
    const commitment = localCommitment(negotiated(data), htlcs, (n) => keys.channel.perCommitmentPoint(n), 'latest');
    const revoked = {
      type: 'broadcastCommitment',
      commitment,
      remoteSignature: data.localSignatures!.signature,
    } as const;
    await holder.answer(mesh, hash);
    payee.crash();
    inject(forwarder, payee, ({ effects }) => ({
      effects: effects
        .map((effect) => (effect.type === 'broadcastCommitment' ? revoked : effect))
        .filter(({ type }) => !type.startsWith('send')),
    }));
    await expect(tell(mesh, forwarder, payee, forceClose)).rejects.toThrow(/commitment 1 is revoked/);
    await quiet(mesh);
    expect([mesh.chain.hasUnconfirmed, frozenAlarms(forwarder).length]).toEqual([false, 1]);
    await tell(mesh, forwarder, payee, forceClose);
    await mineUntil(mesh, 'a commitment confirms', () => channelOf(forwarder, payee).data.ending !== undefined);
    expect(channelOf(forwarder, payee).data.ending).toMatchObject({ owner: 'local', commitmentNumber: 2 });
  });

  it('has revoked the confirmed commitment: the signer refuses its HTLC transactions', async () => {
    const { mesh, forwarder, payee } = await heldForward();
    payee.crash();
    const channel = channelOf(forwarder, payee);
    const signer = forwarder.node.options.signer;
    const htlcClaim = () => channel.claims.find(({ witness }) => witness.kind === 'htlc_transaction');
    await mineUntil(mesh, 'the HTLC can be timed out', () => htlcClaim() !== undefined);
    const sign = () => claimSignerOf(signer)(channel.index, htlcClaim()!, new Uint8Array(32).fill(1));
    expect(sign()).toHaveLength(64);
    Object.assign(channel.data, { localCommitmentNumber: channel.data.localCommitmentNumber + 1 });
    expect(sign).toThrow(/commitment 1 is revoked/);
  });

  it.each([false, true])(
    'fails a forward too early: the incoming HTLC stays, and is paid (restart: %s)',
    async (restarts) => {
      const { mesh, payer, forwarder, payee, holder, hash } = await heldForward();
      const outgoing = channelOf(forwarder, payee);
      const htlc = outgoing.htlcs.get('offered', 0n)!.details;
      const notice = { type: 'htlcFailed', htlc, removal: { kind: 'failed', reason: new Uint8Array(292) } } as const;
      const discards = countDiscards(forwarder);
      forwarder.node.dispatcher.submit({
        to: 'payments',
        event: { type: 'htlcNotice', channelIndex: outgoing.index, notice },
      });
      await quiet(mesh);
      expect(discards()).toBe(1);
      if (restarts) await restart(mesh, forwarder, true);
      expect(frozenAlarms(forwarder)).toEqual([
        expect.stringMatching(/was to be failed while its outgoing HTLC is pending/),
      ]);
      expect(channelOf(forwarder, payer).htlcs.get('received', 0n)?.removal).toBeUndefined();
      await holder.answer(mesh, hash);
      await mineUntil(mesh, 'the HTLC is spent', () => htlcSpender(forwarder, payer) !== undefined);
      expect([htlcSpender(forwarder, payer), statuses(payer)]).toEqual(['us', ['100000000 succeeded']]);
    },
  );
});

describe("a turn that one channel's fault discards", () => {
  it.each([
    ['a new payment', 'htlcOffered'],
    ["a peer's revoke_and_ack", 'htlcReceived'],
    ["a peer's commitment_signed", 'htlcEnded'],
  ])('repeats %s of another channel, which stays connected', async (_what, notice) => {
    const { mesh, forwarder, payee, other } = await heldForward();
    const { payments, peers } = forwarder.node;
    const [discards, disconnect] = [countDiscards(forwarder), vi.spyOn(peers, 'disconnect')];
    inject(forwarder, payee, throwsAt('feeEstimate'));
    // The fault strikes in the turn in which the other channel gives this notice.
    const channelIndex = channelOf(forwarder, payee).index;
    const handle = payments.handle.bind(payments);
    payments.handle = (event, turn) => {
      if (event.type === 'htlcNotice' && event.notice.type === notice)
        turn.dispatch({ to: 'channel', channelIndex, event: { type: 'feeEstimate', feeratePerKw: 300 } });
      handle(event, turn);
    };
    const [from, to] = notice === 'htlcOffered' ? [forwarder, other] : [other, forwarder];
    await mesh.outcome(mesh.pay(from, to, 5_000_000n));
    await quiet(mesh);
    expect([discards(), statuses(from), channelOf(forwarder, other).htlcs.size]).toEqual([1, ['5000000 succeeded'], 0]);
    expect(disconnect.mock.calls.map(([nodeId]) => nodeId)).toEqual([payee.nodeId]);
    expect(journalFaults(mesh)).toEqual([]);
  });
});
