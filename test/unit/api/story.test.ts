/** The sentence and the lit transitions of each entry, over the whole journals of channels that end in different ways. */
// @module-tag long
import { beforeAll, describe, expect, it } from 'vitest';
import { chartChecks } from '../../harness/channel/chart-checks.ts';
import {
  dualFunded,
  ending,
  eventful,
  guarded,
  ordinary,
  restored,
  spliced,
  stuck,
  unfunded,
} from '../../harness/channel/stories.ts';
import type { Life, Moment } from '../../harness/channel/stories.ts';

const offered = { offeredBy: 'opener', reorg: false } as const;

/** Each life has these sentences, or parts of them, among those of its two ends. */
const lives: readonly (readonly [name: string, play: () => Promise<Life>, told: readonly string[]])[] = [
  [
    'a mutual close',
    ordinary,
    [
      'We asked bob for a channel of 1\u202f000\u202f000 sat; now bob must accept it, within 5 minutes of the request to open.',
      'without a confirmation we forget the channel at block 2118.',
      "We signed bob's commitment 1 with the new HTLC; now bob must revoke its commitment 0 (we disconnect after a minute or more without a response; we force close at block 137 if an HTLC is still unresolved).",
      "We fulfilled alice's HTLC 0 of 25\u202f000 sat with its preimage; now we must sign alice's commitment 2 (we force close at block 117 if an HTLC is still unresolved).",
      'alice signed our commitment 2 without the fulfilled HTLC, and we revoked our commitment 1; now either side can offer an HTLC or close the channel.',
      'we proposed a closing transaction and offered to pay its fee of 676 sat; now bob must sign our closing transaction',
    ],
  ],
  [
    'a zero-conf channel with troubles, and a legacy close',
    eventful,
    [
      "We signed bob's commitment 4 without the failed HTLC",
      "We signed bob's commitment 5 with a feerate of 6.0 sat/vB",
      'This node could not offer an HTLC of 4\u202f000 sat (the channel is quiescent',
      'bob agreed to quiescence; now we send no update',
      'alice sent channel_reestablish, and we sent revoke_and_ack and commitment_signed',
      'This node restarted and loaded the channel from disk; now the channel waits for a new connection to bob.',
      'bob sent commitment_signed, and we sent a warning and disconnected (commitment 8: the signature',
      'bob proposed a closing fee of 676 sat, and we broadcast the closing transaction',
    ],
  ],
  [
    'splices',
    spliced,
    [
      'This node was asked to splice the channel, adding 500\u202f000 sat at 4.0 sat/vB, and we sent stfu; now the channel must become quiescent',
      'alice asked for quiescence, and we sent stfu; now we send no update, and alice may propose a splice',
      'bob proposed a splice, taking out 100',
      'bob accepted the splice, adding nothing, and we added the funding output as an input',
      'alice added the new funding output of 1\u202f500\u202f000 sat, and we had nothing more to add',
      "signed bob's commitment 2 on the new funding transaction; now bob must sign our commitment 2 on the new funding transaction",
      'alice signed our commitment 2 on the new funding transaction, and we signed the splice; now alice must sign the splice too',
      'bob signed the splice, and we signed the splice and broadcast it; now the splice must reach 2 confirmations, and meanwhile either side can offer an HTLC.',
      'bob announced 2 signatures for our next commitment, one for each funding',
      'bob sent signature 1 of 2 for our next commitment; now bob must sign our commitment 3 on each funding',
      "We signed bob's commitment 3 on each of 2 funding transactions with the new HTLC",
      'The splice has 2 confirmations, and we locked the splice; now bob must lock the splice too',
      'bob locked the splice, and the splice became the funding transaction, with a capacity of 1\u202f500\u202f000 sat',
      'alice proposed to replace the pending splice',
      'now one of 2 splices must reach 2 confirmations',
      'This node could not splice the channel (expected this node to keep at least',
      'bob sent tx_abort, saying “expected a fee of at least',
      'alice acknowledged our tx_abort',
      'Quiescence timed out; the attempt to splice ended; we disconnected',
      'the force close began; the splice became the funding transaction, with a capacity of 1\u202f33',
    ],
  ],
  [
    'a dual funding',
    dualFunded,
    [
      'for a dual-funded channel, contributing 1\u202f000\u202f000 sat',
      'Our wallet reserved UTXOs to contribute 400\u202f000 sat to the channel, and we accepted the channel, adding 400\u202f000 sat',
      'added the funding output of 1\u202f400\u202f000 sat',
      'proposed to replace the funding',
      'the attempt to replace the funding transaction ended',
      'one of 2 funding transactions must reach 3 confirmations',
      'without a confirmation we reclaim our inputs at block',
      '… confirmed',
    ],
  ],
  [
    'a lost database',
    restored,
    [
      'The channel was restored from a backup, and this node detected data loss; now we must not broadcast our commitment',
    ],
  ],
  [
    'an HTLC that expires',
    stuck,
    [
      'Block 137 arrived; the channel failed (the peer still holds HTLC 1',
      '(by “we” the peer means itself); the channel failed; we broadcast our commitment 3',
    ],
  ],
  [
    'a breach',
    () => ending({ closing: 'revoked', by: 'accepter', fate: 'taken by the cheater', ...offered }),
    [
      "Block 104 confirmed commitment 1, which the peer had revoked, so the peer cheated; now we can claim our HTLC 0 and the cheater's balance (from block 176 the peer can too) and our balance (after block 104).",
      "our penalty claimed the cheater's balance and the delayed output of our HTLC 0",
    ],
  ],
  [
    'a breach that a tower punishes',
    guarded,
    ["a watchtower's penalty claimed the cheater's balance; now we can claim our balance."],
  ],
  [
    'a funding that never confirms',
    unfunded,
    [
      'An input of the funding transaction was double-spent; the channel is abandoned; we sent an error; now nothing is left to do.',
      'the channel is abandoned (the funding did not confirm within 2016 blocks)',
    ],
  ],
  [
    'a forced close with reorgs',
    () => ending({ closing: 'latest', by: 'opener', fate: 'timed out', offeredBy: 'opener', reorg: true }),
    [
      // The peer is away, so the error that the channel makes never leaves.
      'This node was asked to force close the channel with the peer; the force close began; we broadcast our commitment 1;',
      'our HTLC 0 (after block 130, unless the peer reveals the preimage first)',
      'A reorg removed block 115, and the spend of our balance is no longer confirmed',
    ],
  ],
  [
    'a preimage that comes after the close',
    () => ending({ closing: 'next', by: 'accepter', fate: 'fulfilled after', ...offered }),
    ["we can claim the peer's HTLC 0 (from block 130 the peer can too)", 'the peer claimed our HTLC 0'],
  ],
];

/** A sentence foretells a number by the first pattern. The next one that matches the second must have that number. */
const forecasts = [
  [/must revoke its commitment (\d+)/, /revoked its commitment (\d+)/],
  [/ sign our commitment (\d+)/, /signed our commitment (\d+)/],
  [/we must sign [^;]*?'s commitment (\d+)/, /We signed [^;]*?'s commitment (\d+)/],
] as const;

const numberIn = (pattern: RegExp, moment: Moment | undefined): string | undefined =>
  pattern.exec(moment?.story ?? '')?.[1];

describe.each(lives)('the story of %s', (_name, play, told) => {
  let life: Life;
  let journals: (readonly Moment[])[];
  beforeAll(async () => {
    life = await play();
    journals = life.map(({ moments }) => moments);
  });

  it('has one whole sentence for each entry', () => {
    const stories = journals.flat().map(({ story }) => story);
    expect(stories.filter((story) => !/^\w[^\n]+; now \w[^\n]+\.$/.test(story))).toEqual([]);
    expect(stories.filter((story) => /undefined|NaN|Infinity|false|%|\. | {2}/.test(story))).toEqual([]);
    if (play === dualFunded) expect(stories.filter((story) => /splic/i.test(story))).toEqual([]);
    expect(told.filter((part) => !stories.some((story) => story.includes(part)))).toEqual([]);
  });

  it('names the commitments that the channel has, and foretells what later entries bring', () => {
    for (const moments of journals) {
      for (const [at, moment] of moments.entries()) {
        const { story, commitments } = moment;
        const signed = numberIn(/signed our commitment (\d+)/, moment);
        if (signed !== undefined) expect(`${commitments?.local.commitmentNumber}`, story).toBe(signed);
        for (const [promise, deed] of forecasts) {
          const later = moments.slice(at + 1).find((each) => deed.test(each.story));
          if (promise.test(story) && later) expect(numberIn(deed, later), story).toBe(numberIn(promise, moment));
        }
      }
      const end = moments.findIndex(({ state }) => state === 'closed');
      if (moments.at(-1)?.state !== 'abandoned')
        expect(numberIn(/final at block (\d+)/, moments[end - 1])).toBe(`${moments[end]!.blockHeight}`);
      const late = moments.findIndex(({ event, state }) => event.name === 'blockConnected' && state === 'failed');
      if (late > 0)
        expect(numberIn(/force close at block (\d+)/, moments[late - 1])).toBe(`${moments[late]!.blockHeight}`);
    }
  });

  it.each(Object.entries(chartChecks))('%s', (_title, faultsOf) => {
    for (const end of life) expect(faultsOf(end)).toEqual([]);
  });
});
