import { describe, expect, it, onTestFinished } from 'vitest';
import { channelMachine } from '../../machines/channel/channel.machine.ts';
import { checkFiles } from '../../src/web/viewer/check-files.ts';
import { FileJournal } from '../../src/web/viewer/file-journal.ts';
import { Explorer, Violation } from './explorer.ts';
import { auditFiles, stepWords } from './witness.ts';
import { worlds, type Bounds } from './worlds.ts';

describe('every state within the small bounds', { tags: 'long', timeout: 300_000 }, () => {
  it.each(Object.keys(worlds))('keeps the rules in the world %s', (name) => {
    expect(new Explorer(worlds[name]!.small).run().states).toBeGreaterThan(1_000);
  });
});

/** Returns what the explorer finds while a guard of the chart always has this value. */
function violationWith(guard: 'revokedLast' | 'isDrained', value: boolean, bounds: Bounds) {
  const { guards } = channelMachine.implementations;
  const right = guards[guard];
  guards[guard] = () => value;
  onTestFinished(() => void (guards[guard] = right));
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
        "alice: addHtlc (amount 2000.002 sat, paymentHash 72cd6e8422c407fb…, cltvExpiry 500)",
        "alice signs",
        "bob: the peer sent update_add_htlc (id 0, amount 2000.002 sat, paymentHash 72cd6e8422c407fb…, cltvExpiry 500)",
        "bob: addHtlc (amount 4000.004 sat, paymentHash 75877bb41d393b5f…, cltvExpiry 500)",
        "bob signs",
        "bob: the peer sent commitment_signed",
        "the link is lost",
        "the link is back",
        "alice: the peer sent channel_reestablish (nextCommitmentNumber 2, nextRevocationNumber 0)",
        "bob: the peer sent channel_reestablish (nextCommitmentNumber 1, nextRevocationNumber 0)",
        "alice: the peer sent revoke_and_ack",
        "alice: the peer sent update_add_htlc (id 0, amount 4000.004 sat, paymentHash 75877bb41d393b5f…, cltvExpiry 500)",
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
        "something is pending, but nothing more happens",
        "alice: close (feeratePerKw 1500, isChosen true)",
        "bob: the peer sent shutdown",
        "alice: the peer sent shutdown",
      ]
    `);
  });
});
