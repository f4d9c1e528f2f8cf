import { AssertionError } from 'node:assert';
import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { channelMachine } from '../../machines/channel/channel.machine.ts';
import type { ChannelContext, Step } from '../../machines/channel/context.ts';
import type { ChannelEffect } from '../../machines/channel/effects.ts';
import { dueTerms } from '../../machines/channel/simple-close/rules.ts';
import { always, step } from '../../machines/channel/stepping.ts';
import { checkFiles } from '../../src/web/viewer/check-files.ts';
import { FileJournal } from '../../src/web/viewer/file-journal.ts';
import { expectPaidOut } from './checks.ts';
import { Explorer, firstPair, Violation } from './explorer.ts';
import { auditFiles, stepWords } from './witness.ts';
import { worlds, type Bounds } from './worlds.ts';

describe('every state within the small bounds', { tags: 'long' }, () => {
  it.each(Object.keys(worlds))('keeps the rules in the world %s', (name) => {
    expect(new Explorer(worlds[name]!.small).run()).toBeGreaterThan(1_000);
  });
});

describe('every state of ends that sign late', { tags: 'long' }, () => {
  it.each<[string, Bounds]>([
    ['payments', { htlcs: [2, 0], interruptions: 1 }],
    ['legacy-close', worlds['legacy-close']!.small],
    ['simple-close', worlds['simple-close']!.small],
    ['splice', { htlcs: [1, 0], splices: 1, interruptions: 1 }],
  ])('keeps the rules in the world %s', (_name, bounds) => {
    expect(new Explorer({ ...bounds, signsLate: true }).run()).toBeGreaterThan(1_000);
  });
});

/** Replaces guards or actions of the chart for the present test. */
function replace(kind: 'guards' | 'actions', wrong: object): void {
  const implementations = channelMachine.implementations[kind];
  const right = { ...implementations };
  Object.assign(implementations, wrong);
  onTestFinished(() => void Object.assign(implementations, right));
}

/** Returns what the explorer finds while a guard of the chart always has this value. */
function violationWith(guard: string, value: boolean, bounds: Bounds): Violation {
  replace('guards', { [guard]: () => value });
  return violationIn(bounds);
}

function violationIn(bounds: Bounds): Violation {
  try {
    new Explorer(bounds).run();
  } catch (error) {
    if (error instanceof Violation) return error;
    throw error;
  }
  return expect.unreachable('the explorer has found nothing');
}

describe('a wrong guard', () => {
  it('is shown by a shortest way, and by audit files that the viewer takes', () => {
    const bounds = { htlcs: [1, 1], interruptions: 1 } as const;
    const { message, steps } = violationWith('revokedLast', false, bounds);
    expect([message, ...steps.map(stepWords)]).toMatchInlineSnapshot(`
      [
        "alice hangs up: commitment 1: expected 2 HTLC signatures for commitment 1, got 1",
        "alice: addHtlc (amount 2 000.002 sat, paymentHash 72cd6e8422c407fb…, cltvExpiry 500)",
        "alice signs",
        "bob: the peer sent update_add_htlc (id 0, amount 2 000.002 sat, paymentHash 72cd6e8422c407fb…, cltvExpiry 500)",
        "bob: addHtlc (amount 4 000.004 sat, paymentHash 75877bb41d393b5f…, cltvExpiry 500)",
        "bob signs",
        "bob: the peer sent commitment_signed",
        "the link is lost",
        "the link is back",
        "alice: the peer sent channel_reestablish (nextCommitmentNumber 2, nextRevocationNumber 0)",
        "bob: the peer sent channel_reestablish (nextCommitmentNumber 1, nextRevocationNumber 0)",
        "alice: the peer sent revoke_and_ack",
        "alice: the peer sent update_add_htlc (id 0, amount 4 000.004 sat, paymentHash 75877bb41d393b5f…, cltvExpiry 500)",
        "alice: the peer sent commitment_signed",
      ]
    `);

    const files = Object.values(auditFiles(bounds, steps)).map((text) => new TextEncoder().encode(text));
    const reports = checkFiles(files, () => {}).files.map(({ report }) => report);
    expect(reports.map(({ failure }) => failure)).toEqual([undefined, undefined]);
    const lastEvents = files.map((file) => new FileJournal(file).journal(0, 0, 100).at(-1)!.entry.event.type);
    expect(lastEvents).toContain('message');
  });

  it('is found if it only keeps a channel from coming to rest', () => {
    const { message, steps } = violationWith('isDrained', false, { htlcs: [0, 0], close: 'legacy', interruptions: 0 });
    expect([message, ...steps.map(stepWords)]).toMatchInlineSnapshot(`
      [
        "something is pending, but nothing more happens
      alice waits in {"connection":"online","lifecycle":{"shuttingDown":"draining"},"remoteCommitment":"signed","localCommitment":"current","announcement":"shallow"}
      bob waits in {"connection":"online","lifecycle":{"shuttingDown":"draining"},"remoteCommitment":"signed","localCommitment":"current","announcement":"shallow"}",
        "alice: close (feeratePerKw 1500, isChosen true)",
        "bob: the peer sent shutdown",
        "alice: the peer sent shutdown",
      ]
    `);
  });
});

describe('each check can fail', () => {
  const payment: Bounds = { htlcs: [1, 0], interruptions: 1 };
  const afterRevoking = (wrong: (context: ChannelContext) => Step) => ({ tellRevocationSent: always(wrong) });
  const receiving = (moreMsat: bigint, isTold: boolean) => ({
    receiveAdd: step('update_add_htlc', ({ data, htlcs }, { type: _type, channelId: _channelId, ...terms }) => {
      const htlc = { ...terms, direction: 'received', amountMsat: terms.amountMsat + moreMsat } as const;
      htlcs.add(htlc);
      return {
        data: { nextRemoteHtlcId: data.nextRemoteHtlcId + 1n },
        effects: isTold ? [{ type: 'htlcReceived', htlc }] : [],
      };
    }),
  });
  const onRestart = (direction: string, type: 'htlcReceived' | 'htlcFailed') => ({
    repeatNotices: always(({ htlcs }) => ({
      effects: [...htlcs.rows()]
        .filter(({ details }) => details.direction === direction)
        .map(({ details: htlc, removal }) => ({ type, htlc, removal }) as ChannelEffect),
    })),
  });

  it.each<[string, object, Bounds, RegExp]>([
    [
      'a wrong signature is kept',
      afterRevoking(({ data }) => ({
        data: { localSignatures: { ...data.localSignatures!, signature: new Uint8Array(64).fill(1) } },
      })),
      payment,
      /signature/,
    ],
    [
      'a splice is signed without a commitment on it',
      { receiveSpliceCommitment: always(() => ({})) },
      { htlcs: [0, 0], splices: 1, interruptions: 0 },
      /has no commitment on the funding/,
    ],
    [
      'a present commitment counts as revoked',
      afterRevoking(({ data }) => ({ data: { remoteRevocations: data.remoteCommitmentNumber + 1 } })),
      payment,
      /which is revoked/,
    ],
    ['an HTLC grows by a millisatoshi', receiving(1n, false), payment, /do not agree/],
    [
      'a millisatoshi is made',
      afterRevoking(({ data }) => ({ data: { toLocalMsat: data.toLocalMsat + 1n } })),
      payment,
      /out of balance/,
    ],
    [
      'a millisatoshi changes sides',
      afterRevoking(({ data: { toLocalMsat, toRemoteMsat } }) =>
        toLocalMsat % 1_000n === 0n ? {} : { data: { toLocalMsat: toLocalMsat + 1n, toRemoteMsat: toRemoteMsat - 1n } },
      ),
      payment,
      /are due/,
    ],
    [
      'the present commitment is revoked',
      afterRevoking(({ data }) => ({
        effects: [{ type: 'sendRevocation', revokedCommitmentNumber: data.localCommitmentNumber }],
      })),
      payment,
      /sendRevocation .* not on its disk/,
    ],
    [
      'a close is signed but not stored',
      {
        proposeClose: always(({ data }) => ({
          effects: [{ type: 'sendCloseSignatures', terms: dueTerms(data)!, variants: ['closerAndCloseeOutputs'] }],
        })),
      },
      { htlcs: [0, 0], close: 'simple', interruptions: 0 },
      /sendCloseSignatures .* not on its disk/,
    ],
    ['the node hears of an HTLC when it arrives', receiving(0n, true), payment, /can still take back/],
    ['a restart tells of each incoming HTLC', onRestart('received', 'htlcReceived'), payment, /can still take back/],
    ['a restart fails each outgoing HTLC', onRestart('offered', 'htlcFailed'), payment, /has failed/],
  ])('if %s', (_name, actions, bounds, message) => {
    replace('actions', actions);
    expect(violationIn(bounds).message).toMatch(message);
  });

  it('if an end fails the channel', () => {
    expect(violationWith('provesDataLoss', true, payment).message).toMatch(/fails the channel/);
  });

  it('if the two answer each other for ever', () => {
    const bounds = { opens: true, announces: true, htlcs: [0, 0], interruptions: 0 } as const;
    expect(violationWith('hasSaidAnnouncement', false, bounds).message).toMatch(/without end/);
  });

  it.each([
    ['too little to the peer', 699_000n, 299_999n],
    ['too much as a fee', 690_000n, 300_000n],
    ['more than the funding', 700_001n, 300_000n],
  ])('if a close pays %s', (_name, toAliceSat, toBobSat) => {
    const { alice, bob } = firstPair(payment);
    const close = new Transaction();
    close.addOutput(alice.data.localShutdownScript, toAliceSat);
    close.addOutput(bob.data.localShutdownScript, toBobSat);
    const data = { ...alice.data, remoteShutdownScript: bob.data.localShutdownScript };
    expect(() => expectPaidOut(data, close, true)).toThrow(AssertionError);
  });
});
