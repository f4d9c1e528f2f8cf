// @module-tag long
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ChannelSnapshot } from '../../../../machines/channel/channel.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { decodeMessage, encodeMessage } from '../../../../protocols/wire/messages.ts';
import { ungrouped } from '../../../../src/common/amounts.ts';
import { renderState } from '../../../../src/common/state-text.ts';
import { auditLines, verifyTexts } from '../../../../src/devnet/testing/simulated/audit-lines.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { compareAudits } from '../../../../src/features/audit/compare.ts';
import { readEntryLine } from '../../../../src/features/audit/entry-line.ts';
import { readHeader } from '../../../../src/features/audit/header.ts';
import { versionFor } from '../../../../src/features/audit/version.ts';
import {
  hashState,
  rowText,
  type ChainedEntry,
  type JournalEntry,
} from '../../../../src/lightning/channels/journal.ts';
import { rechained, withRowsAnew } from '../../../harness/audit/journal-forger.ts';
import { exportOf } from '../../../harness/audit/spliced-channel.ts';
import { missingMsat } from '../../../harness/audit/story-faults.ts';
import { channelOf } from '../../../harness/endings/endings.ts';
import { lock, splice, SPLICE_IN } from '../../../harness/endings/splices.ts';
import { dualPair, openDual, restartWith, type DualPair } from '../../../harness/opening/dual.ts';
import { ADDED_SAT, openOn, replace } from '../../../harness/opening/replaced.ts';
import { pays } from '../../../harness/opening/trio.ts';

const compare = (one: readonly string[], other: readonly string[]) =>
  compareAudits([(options) => verifyTexts(one, options), (options) => verifyTexts(other, options)]);
const entriesOf = ({ node }: MeshNode): ChainedEntry[] =>
  node.channelStore.journal(node.channelStore.indexes('live')[0]!, 0, 10_000);
const linesOf = ({ node }: MeshNode, entries: readonly ChainedEntry[], data: ChannelData): string[] =>
  auditLines(entries, data, node.options.signer);
const checkpointsOf = (node: MeshNode): { entry: JournalEntry; snapshot: ChannelSnapshot }[] =>
  entriesOf(node).flatMap(({ entry }) =>
    entry.event.type === 'checkpoint' ? { entry, snapshot: entry.event.snapshot } : [],
  );
const storyIn = (lines: readonly string[]): string =>
  ungrouped(
    verifyTexts(lines)
      .story!.sentences.map(({ text }) => text)
      .join(' '),
  );

describe('a dual-funded channel whose first attempt of two has confirmed', () => {
  let pair: DualPair;
  /** The opener's and the accepter's exports at each stage. */
  const files: Record<string, [string[], string[]]> = {};
  beforeAll(async () => {
    pair = await dualPair('audited', ADDED_SAT);
    const { mesh, opener, accepter } = pair;
    for (const node of mesh.nodes)
      await restartWith(mesh, node, { ...node.options, journalLimits: { checkpointEntries: 1, keepEntries: 0 } });
    await mesh.outcome(mesh.connect(opener, accepter));
    const note = async (stage: string) =>
      void (files[stage] = [await mesh.outcome(exportOf(opener)), await mesh.outcome(exportOf(accepter))]);
    await openDual(pair);
    await note('signed');
    const [first] = await replace(pair);
    await note('replaced');
    await openOn(pair, first!);
    expect(await pays(mesh, accepter, opener, 300_000_000n)).toBe('succeeded');
    await note('open');
    await splice(mesh, accepter, opener, SPLICE_IN);
    await lock(mesh, accepter, opener);
    await note('spliced');
  });
  afterAll(() => pair.mesh.end());

  it('has exports that agree, also of different stages, and needs version 6 from its RBF attempt on', () => {
    const stages = [
      ['signed', 'replaced'],
      ['replaced', 'open'],
      ['spliced', 'spliced'],
    ] as const;
    for (const [one, other] of stages) {
      const { agrees, failure, divergence } = compare(files[one]![0], files[other]![1]);
      expect([agrees, failure, divergence]).toEqual([true, undefined, undefined]);
    }
    const exported = ['signed', 'replaced', 'open'].map((stage) => files[stage]![0]);
    expect(exported.map((lines) => versionFor(lines.slice(1).map(readEntryLine)))).toEqual([5, 6, 6]);
    expect(exported.map(([header]) => readHeader(header!).version)).toEqual([8, 8, 10]);
  });

  it('lists the attempts, and then both contributions to the one in the chain', () => {
    const parts = { nodeContributionSat: '400000', peerContributionSat: '1000000', capacitySat: '1400000' };
    const { fundings, checked, notChecked } = verifyTexts(files.replaced![1]);
    expect(fundings).toMatchObject([
      { status: 'pending', ...parts },
      { status: 'pending', ...parts },
    ]);
    expect(checked).toMatchObject({ commitmentsSignedByPeer: 2, commitmentsSignedByUs: 2 });
    expect(notChecked.join()).not.toContain('splice');
    expect(verifyTexts(files.open![1]).fundings).toMatchObject([{ ...fundings![0], status: 'current' }]);
  });

  it('has a story that says who put in what', () => {
    const feeSat = channelOf(pair.accepter, pair.opener).data.dualFunding!.localFeeSat;
    expect(storyIn(files.replaced![0])).toMatch(
      /^According to opener's file, opener began to open the channel with 1000000 sat, and the peer agreed to add 400000 sat\./,
    );
    const text = storyIn(files.open![1]);
    expect(text).toMatch(
      new RegExp(
        `he peer opened the channel with 1000000 sat, and accepter added 400000 sat\\..* accepter paid ${feeSat} sat of the funding fee`,
      ),
    );
    expect(text).not.toMatch(/splice|pushed/);
    const story = verifyTexts(files.spliced![0]).story!;
    expect([story.flow!.accepterMsat, missingMsat(story)]).toEqual(['400000000', 0n]);
  });

  it('verifies from each checkpoint of the opening, and agrees with the peer from there', () => {
    const states = new Set<string>();
    for (const node of pair.mesh.nodes) {
      const [all, entries] = [checkpointsOf(node), entriesOf(node)];
      const opening = all.filter(({ snapshot }) => snapshot.data.openingAttempts);
      for (const [at, from] of opening.entries()) {
        const to = all[at + 1]!;
        states.add(renderState(from.snapshot.value.funding ?? 'single'));
        const lines = linesOf(node, entries.slice(from.entry.sequence, to.entry.sequence + 1), to.snapshot.data);
        expect(verifyTexts(lines).failure, `from ${from.entry.sequence}`).toBeUndefined();
      }
      const late = linesOf(node, entries.slice(opening.at(-1)!.entry.sequence), all.at(-1)!.snapshot.data);
      expect(compare(late, files.open![node === pair.opener ? 1 : 0]).agrees).toBe(true);
    }
    expect([...states]).toEqual(
      expect.arrayContaining(['signing:awaitingCommitment', 'negotiating:constructing', 'pending']),
    );
  });

  describe('whose accepter forges its file', () => {
    function faultOf(change: (entry: JournalEntry) => JournalEntry): string | undefined {
      const forged = withRowsAnew(entriesOf(pair.accepter).map(({ entry }) => change(entry)));
      return verifyTexts(linesOf(pair.accepter, forged, channelOf(pair.accepter, pair.opener).data)).failure?.reason;
    }

    /** Returns a file of one checkpoint, with this change of its row. */
    function forgedAt(
      { entry, snapshot }: ReturnType<typeof checkpointsOf>[number],
      change: Partial<ChannelData>,
    ): string[] {
      const forged = { ...snapshot, data: { ...snapshot.data, ...change } };
      const event = { ...entry.event, snapshot: forged } as JournalEntry['event'];
      return linesOf(
        pair.accepter,
        rechained([{ ...entry, event, stateHash: hashState(rowText(forged)) }]),
        forged.data,
      );
    }

    it("is caught with a part of the peer's contribution as its own, or with a larger coin", () => {
      const part =
        (change: (contribution: NonNullable<ChannelData['spliceRequest']>['contribution']) => object) =>
        (entry: JournalEntry) => {
          const { event } = entry;
          if (event.type !== 'spliceApproved' || event.part === undefined) return entry;
          const contribution = { ...event.part.contribution, ...change(event.part.contribution) };
          return { ...entry, event: { ...event, part: { ...event.part, contribution } } };
        };
      const shifted = (entry: JournalEntry): JournalEntry => {
        const { event } = entry;
        if (event.type === 'created') {
          const local = { ...event.data.local, channelReserveSatoshis: 9_000n };
          return { ...entry, event: { ...event, data: { ...event.data, local, fundingSatoshis: 900_000n } } };
        }
        const message = entry.wire && decodeMessage(entry.wire);
        if (message?.type !== 'open_channel2') return part(() => ({ amountSat: ADDED_SAT + 100_000n }))(entry);
        return { ...entry, wire: encodeMessage({ ...message, fundingSatoshis: 900_000n }) };
      };
      expect(faultOf((entry) => entry)).toBeUndefined();
      expect(faultOf(shifted)).toMatch(/signature/);
      const larger = part(({ inputs }) => ({ inputs: inputs.map((each) => ({ ...each, amountSat: 4_000_000n })) }));
      expect(faultOf(larger)).toMatch(/does not match the output of its previous transaction/);
    });

    it('is caught with a first checkpoint that credits the wrong side', () => {
      const place = checkpointsOf(pair.accepter).findLast(({ snapshot }) => snapshot.data.openingAttempts)!;
      const { data } = place.snapshot;
      const [first, second] = data.openingAttempts!;
      const swapped = {
        ...second!,
        contribution: { ...second!.contribution, amountSat: 1_000_000n },
        remoteContributionSat: ADDED_SAT,
      };
      const reasonOf = (change: Partial<ChannelData>) => verifyTexts(forgedAt(place, change)).failure?.reason;
      expect(reasonOf({})).toBeUndefined();
      expect(reasonOf({ openingAttempts: [first!, swapped] })).toMatch(/signature/);
      expect(reasonOf({ dualFunding: { ...data.dualFunding!, localContributionSat: 1_000_000n } })).toMatch(
        /not the contributions/,
      );
    });

    it("is caught by the peer's file if it begins after the opening", () => {
      const place = checkpointsOf(pair.accepter).at(-1)!;
      const claiming = (localContributionSat: bigint) =>
        forgedAt(place, { dualFunding: { localContributionSat, localFeeSat: 1n } });
      expect(verifyTexts(claiming(1_400_001n)).failure?.reason).toMatch(/at most the first capacity/);
      expect(verifyTexts(claiming(1_000_000n)).notChecked.join()).toContain('who contributed what to the dual funding');
      expect(compare(claiming(1_000_000n), files.spliced![0]).failure?.reason).toMatch(/different contributions/);
    });
  });
});
