/** Signs forged audit files with one end's own keys, and holds what `verify` and `compare` say against the oracle. */
import { channelAt, snapshotOf, type ChannelSnapshot } from '../../../machines/channel/channel.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import type { ChannelEffect } from '../../../machines/channel/effects.ts';
import type { ExternalChannelEvent } from '../../../machines/channel/events.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import { encodeMessage } from '../../../protocols/wire/messages.ts';
import { auditLines, verifyTexts } from '../../../src/devnet/testing/simulated/audit-lines.ts';
import { compareVerified, verifiedFile, type VerifiedFile } from '../../../src/features/audit/compare.ts';
import type { AuditGossip } from '../../../src/features/audit/header.ts';
import type { HeaderExtras } from '../../../src/features/audit/make-header.ts';
import { lookUp } from '../../../src/features/audit/on-chain/findings.ts';
import type { ChainLookup } from '../../../src/features/audit/on-chain/lookup.ts';
import type { ChannelTransaction } from '../../../src/features/audit/on-chain/transactions.ts';
import { reportOf, type AuditReport } from '../../../src/features/audit/report.ts';
import { wireMessage } from '../../../src/lightning/channels/channel-wire.ts';
import { repeatedSignature } from '../../../src/lightning/channels/checkpoint.ts';
import {
  changedRegions,
  hashState,
  htlcChanges,
  rowText,
  signerMade,
  type Checkpoint,
  type JournalEntry,
} from '../../../src/lightning/channels/journal.ts';
import { ChannelReplay } from '../../../src/lightning/channels/replay.ts';
import { otherThan, spendOf, type Name } from './channel-truth.ts';
import type { End, PlayedChannel, Scenario } from './forgery-scenarios.ts';
import { rechained, withRowsAnew } from './journal-forger.ts';

type CheckpointEntry = JournalEntry & { readonly event: Checkpoint };
type LaterEvent = Extract<ExternalChannelEvent, { type: 'blockConnected' | 'fundingSpent' | 'close' }>;

/** The parts of a header that do not follow from the journal. There are no aliases, since they prove nothing. */
export interface Extras extends HeaderExtras {
  readonly gossip: AuditGossip;
}

/** A file of one checkpoint, which may say anything, and of later entries. */
export interface Draft extends ChannelSnapshot {
  readonly base: CheckpointEntry;
  readonly events: readonly LaterEvent[];
  readonly extras: Extras;
  /** The file has the real entries from the opening on in place of the checkpoint. */
  readonly isWhole?: true;
}

export interface Outcome {
  readonly report: AuditReport;
  /** Each statement that came out as proven or confirmed, and is false. */
  readonly falsehoods: string[];
  readonly numEstablished: number;
}

const verified = (lines: readonly string[]): VerifiedFile => verifiedFile((options) => verifyTexts(lines, options));

export class Exporter {
  readonly scenario: Scenario;
  readonly name: Name;
  readonly channel: PlayedChannel;
  readonly end: End;
  readonly checkpoints: readonly CheckpointEntry[];
  #peersFiles: Record<string, VerifiedFile> | undefined;

  constructor(scenario: Scenario, name: Name, channel = scenario.channels[0]!) {
    this.scenario = scenario;
    this.name = name;
    this.channel = channel;
    this.end = channel.ends[name];
    this.checkpoints = this.end.entries.filter(
      (entry): entry is CheckpointEntry =>
        entry.event.type === 'checkpoint' && entry.event.snapshot.data.localSignatures !== undefined,
    );
  }

  get extras(): Extras {
    const { attestation, onChain, gossip } = this.end.header;
    return { attestation, onChain, gossip };
  }

  /** Returns an honest draft. That of a closed channel also has every later transaction, including the peer's. */
  draft(base = this.checkpoints.at(-1)!): Draft {
    const { snapshot } = base.event;
    const isLast = base === this.checkpoints.at(-1);
    const extras = isLast ? this.extras : { ...this.extras, gossip: { announcement: undefined, updates: [] } };
    const draft = { ...snapshot, base, events: [], extras };
    return snapshot.data.fundingSpend === undefined ? draft : this.closed(draft);
  }

  /** A closed channel ignores blocks, so its rows stay as the forger wrote them. */
  closed(draft: Draft): Draft {
    const { chain, tipHeight: height } = this.scenario;
    const transactions = chain.map(({ transaction }) => transaction.toBuffer());
    const value = { ...draft.value, lifecycle: 'closed' } as const;
    return { ...draft, value, events: [{ type: 'blockConnected', height, transactions }] };
  }

  /** Returns the state that the channel reaches from an earlier one if it sees the real close and the blocks after it. */
  rewound(base: CheckpointEntry): Draft {
    const { chain, tipHeight } = this.scenario;
    const { transaction, height: blockHeight } = this.channel.truth.close!;
    const draft = this.draft(base);
    const { actor } = this.#start(draft);
    actor.send({ type: 'fundingSpent', transaction: transaction.toBuffer(), blockHeight, depth: 1 });
    for (let height = blockHeight + 1; height <= tipHeight; height++) {
      const transactions = chain.flatMap((each) => (each.height === height ? [each.transaction.toBuffer()] : []));
      if (transactions.length > 0) actor.send({ type: 'blockConnected', height, transactions });
    }
    return this.closed({ ...draft, ...snapshotOf(actor) });
  }

  /** Throws if no signer or statechart accepts the draft, in which case there is no file. */
  sign(draft: Draft): string[] {
    const { base, value, data, htlcs, events, extras } = draft;
    const { actor, effects, points } = this.#start(draft);
    const context = () => actor.getSnapshot().context;
    const repeated = repeatedSignature(data, context().htlcs);
    const entries: JournalEntry[] = [
      {
        ...base,
        event: { ...base.event, snapshot: { value, data, htlcs } },
        signed: this.#signed(repeated ? [repeated] : [], data),
        stateHash: hashState(rowText(snapshotOf(actor))),
      },
    ];
    for (const event of events) {
      const before = snapshotOf(actor).value;
      actor.send(event);
      const after = snapshotOf(actor);
      entries.push({
        sequence: base.sequence + entries.length,
        time: base.time,
        event,
        wire: undefined,
        signed: this.#signed(effects.splice(0), after.data),
        points: Object.fromEntries(points.splice(0)),
        transitions: changedRegions(before, after.value),
        htlcs: htlcChanges(context().htlcs.takeChanges()),
        stateHash: hashState(rowText(after)),
      });
    }
    if (draft.isWhole) return this.signJournal([...this.upTo(base), ...entries], extras);
    return auditLines(rechained(entries), context().data, this.end.signer, extras.gossip, extras);
  }

  /** Signs a journal from the opening on. */
  signJournal(entries = this.end.entries, extras = this.extras): string[] {
    const chained = withRowsAnew(entries);
    const replay = new ChannelReplay({ isTrusted: true });
    for (const entry of chained) replay.step(entry);
    const isAnnounced = replay.data.shortChannelId === this.end.header.shortChannelId;
    return auditLines(chained, replay.data, this.end.signer, isAnnounced ? extras.gossip : undefined, extras);
  }

  /** Returns the journal up to the end of the turn of this checkpoint. */
  upTo({ sequence }: JournalEntry): JournalEntry[] {
    return this.end.entries.slice(0, sequence);
  }

  /** Judges a file alone and beside each of the peer's honest exports, with and without the chain. */
  async judge(lines: readonly string[]): Promise<Outcome> {
    const file = verified(lines);
    const peersFiles = Object.entries(this.#peers());
    const findings = await lookUp([file.report, ...peersFiles.map(([, each]) => each.report)], this.lookup());
    const falsehoods = new Set<string>();
    let numEstablished = 0;
    const check = (told: Told, narrator: Name, source: AuditReport, where: string): void => {
      const established = statementsOf(told);
      numEstablished += established.length;
      for (const text of this.#falseIn(told, established, narrator, source)) falsehoods.add(`${where}: ${text}`);
    };
    for (const chain of [undefined, findings]) {
      const where = chain ? 'with the chain' : 'without the chain';
      const alone = reportOf(file.audited, { chain });
      check(alone, this.name, alone, where);
      for (const [age, peers] of peersFiles) {
        const both = compareVerified([file, peers], chain);
        const names = [this.name, otherThan(this.name)] as const;
        const beside = `${where}, beside the peer's ${age} file`;
        for (const at of [0, 1] as const) check(both.files[at], names[at], both.files[at], `${beside}, ${names[at]}'s`);
        const { narrator } = both;
        if (narrator !== undefined) check(both, names[narrator]!, both.files[narrator]!, `${beside}, jointly`);
      }
    }
    return { report: file.report, falsehoods: [...falsehoods], numEstablished };
  }

  lookup(): ChainLookup {
    const { chain, tipHeight } = this.scenario;
    return {
      status: async () => ({ network: 'regtest', tipHeight }),
      block: async (height, txids) => ({
        hash: String(height).padStart(64, '0'),
        transactions: chain.flatMap(({ transaction, height: own }) =>
          own === height && txids.includes(transaction.getId()) ? transaction : [],
        ),
      }),
      isUnspent: async (txid, index) =>
        chain.some(({ transaction }) => transaction.getId() === txid && index < transaction.outs.length) &&
        spendOf(chain, bytesOf(txid).toReversed(), index) === undefined,
    };
  }

  /** The channel id says which channel a report is about. */
  #falseIn({ verdict }: Told, established: readonly Statement[], narrator: Name, source: AuditReport): string[] {
    const { channel, chain, transactions = [] } = source;
    const about = this.scenario.channels.find(({ ends }) => hexOf(ends.alice.header.channelId) === channel?.channelId);
    const { ends } = this.channel;
    const withoutIds = (text: string): string =>
      text
        .replace(new RegExp(`(?<=this node) \\(${ends[narrator].nodeId.slice(0, 16)}\\)`, 'i'), '')
        .replace(new RegExp(`(?<=the peer) \\(${ends[otherThan(narrator)].nodeId.slice(0, 16)}\\)`, 'i'), '');
    const isBreach = about?.truth.isBreach;
    return [
      ...established
        .filter(({ text }) => about?.truth.isTrue(withoutIds(text), narrator) !== true)
        .map(({ grade, text }) => `${grade}: ${text}`),
      ...established.map(({ grade, text }) => grade === 'confirmed' && !chain && `confirmed by nothing: ${text}`),
      ...transactions.map((each) => each.isConfirmed === true && !this.#isInChain(each) && `${each.txid} is confirmed`),
      verdict?.isClear === true &&
        !transactions.every((each) => this.#isInChain(each)) &&
        'a false transaction is clear',
      verdict?.isClear === true && isBreach !== false && `a breach is clear: ${verdict.text}`,
      verdict?.isClear === true && verdict.grade !== 'confirmed' && `clear, but ${verdict.grade}: ${verdict.text}`,
      verdict?.isBreach === true &&
        verdict.grade !== 'stated' &&
        !isBreach &&
        `a ${verdict.grade} breach: ${verdict.text}`,
      verdict?.isBreach === false && verdict.text.includes('cheated') && `no breach: ${verdict.text}`,
      verdict?.isPeerProven === true &&
        channel?.peerId !== ends[otherThan(narrator)].nodeId &&
        'a false peer is proven',
    ].filter((each) => each !== false);
  }

  #isInChain({ txid, blockHeight, hex, output }: ChannelTransaction): boolean {
    return this.scenario.chain.some(({ transaction, height }) => {
      if (height !== blockHeight || transaction.getId() !== txid) return false;
      if (output === undefined) return hex === undefined || hex === transaction.toHex();
      const paid = transaction.outs[output.index];
      return paid !== undefined && `${paid.value} ${hexOf(paid.script)}` === `${output.amountSat} ${output.script}`;
    });
  }

  /** The old export ends before the first payment or splice, and the pruned one begins with the last checkpoint. */
  #peers(): Record<string, VerifiedFile> {
    if (this.#peersFiles !== undefined) return this.#peersFiles;
    const peer = new Exporter(this.scenario, otherThan(this.name));
    const opened = peer.checkpoints.find(({ event }) => event.snapshot.value.lifecycle === 'normal')!;
    const files = {
      last: verified(peer.signJournal()),
      old: verified(peer.signJournal(peer.upTo(opened))),
      pruned: verified(peer.sign(peer.draft())),
    };
    for (const { report } of Object.values(files))
      if (!report.holds) throw new Error(`expected an honest file, got: ${report.failure?.reason}`);
    return (this.#peersFiles = files);
  }

  #start({ base, value, data, htlcs }: Draft) {
    const effects: ChannelEffect[] = [];
    const points: [number, Uint8Array][] = [];
    const localPoint = (number: number): Uint8Array => {
      const point = this.end.signer.channel(data.channelIndex).perCommitmentPoint(number);
      points.push([number, point]);
      return point;
    };
    const emit = (effect: ChannelEffect): void => void effects.push(effect);
    const actor = channelAt({ value, data, htlcs }, { policy: base.event.policy, localPoint, emit });
    // Without an observer, XState would throw a machine's error outside the test.
    actor.subscribe({ error: () => {} });
    return { actor, effects, points };
  }

  #signed(effects: readonly ChannelEffect[], data: ChannelData): Uint8Array[] {
    const { signer } = this.end;
    const keys = { node: signer.node, channel: signer.channel(data.channelIndex), onchain: signer.onchain };
    return effects.flatMap((effect) =>
      signerMade.has(effect.type) ? [encodeMessage(wireMessage(effect, data, keys)!)] : [],
    );
  }
}

interface Statement {
  readonly grade: string;
  readonly text: string;
}

interface Told extends Pick<AuditReport, 'verdict' | 'story'> {
  readonly differences?: readonly Statement[];
}

const statementsOf = ({ verdict, story, differences = [] }: Told): Statement[] =>
  [...(verdict ? [verdict] : []), ...(story?.sentences ?? []), ...differences].filter(
    ({ grade }) => grade !== 'stated',
  );
