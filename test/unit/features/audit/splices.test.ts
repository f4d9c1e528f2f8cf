// @module-tag long
import { equals } from 'uint8arrays';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ChannelSnapshot } from '../../../../machines/channel/channel.ts';
import { localCommitment } from '../../../../machines/channel/commitments/requests.ts';
import { negotiated } from '../../../../machines/channel/context.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import type { Splice } from '../../../../machines/channel/splice/splice-data.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import { MAX_MSAT } from '../../../../protocols/units.ts';
import { decodeMessage, encodeMessage, type Message, type MessageOf } from '../../../../protocols/wire/messages.ts';
import { renderState } from '../../../../src/common/state-text.ts';
import { verifyTexts } from '../../../../src/devnet/testing/simulated/audit-lines.ts';
import { journalFaults } from '../../../../src/devnet/testing/simulated/invariants.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { renderReport } from '../../../../src/features/audit/commands/text.ts';
import { compareAudits, type CompareReport } from '../../../../src/features/audit/compare.ts';
import { signedCommitment } from '../../../../src/lightning/channels/channel-wire.ts';
import { hashState, rowText, type JournalEntry } from '../../../../src/lightning/channels/journal.ts';
import { rechained, withRowsAnew } from '../../../harness/audit/journal-forger.ts';
import { exportOf, IN, out, SplicedChannel } from '../../../harness/audit/spliced-channel.ts';
import { channelOf, isClosed, mine, mineUntil, quiet, tell } from '../../../harness/endings/endings.ts';
import { hearFrom, NEW_KEY, spliceWithNewKey } from '../../../harness/endings/new-key.ts';

const compare = (one: readonly string[], other: readonly string[]): CompareReport =>
  compareAudits([(options) => verifyTexts(one, options), (options) => verifyTexts(other, options)]);

interface Place {
  readonly sequence: number;
  readonly snapshot: ChannelSnapshot;
}

const checkpointsOf = (channel: SplicedChannel, node: MeshNode): Place[] =>
  channel
    .entriesOf(node)
    .flatMap(({ entry: { event, sequence } }) =>
      event.type === 'checkpoint' && event.snapshot.data.localSignatures ? { sequence, snapshot: event.snapshot } : [],
    );

/** Returns the file that the node would have exported at one checkpoint, if it had dropped all before another. */
const between = (channel: SplicedChannel, node: MeshNode, from: Pick<Place, 'sequence'>, to: Place): string[] =>
  channel.linesOf(node, channel.entriesOf(node).slice(from.sequence, to.sequence + 1), to.snapshot.data);

const flipped = (bytes: Uint8Array, at = 20): Uint8Array =>
  bytes.map((byte, place) => (place === at ? byte ^ 1 : byte));

describe('a channel with three splices', () => {
  let channel: SplicedChannel;
  let alice: MeshNode;
  let bob: MeshNode;
  beforeAll(async () => {
    channel = await SplicedChannel.splicedThrice(1);
    ({ alice, bob } = channel);
  });
  afterAll(() => channel.mesh.end());

  it('has an export that verifies, with its gossip and the line of its fundings', async () => {
    const report = verifyTexts(await exportOf(alice));
    expect(report.failure).toBeUndefined();
    const { data } = channelOf(alice, bob);
    const [inFee, , outFee] = data.formerFundings!.map(({ localFeeSat }) => localFeeSat) as [bigint, bigint, bigint];
    const bobsFee = channelOf(bob, alice).data.formerFundings![1]!.localFeeSat;
    const capacitySat = 1_350_000n - bobsFee - outFee;
    expect(report.fundings).toMatchObject([
      { status: 'former', nodeContributionSat: '1000000', peerContributionSat: '0', capacitySat: '1000000' },
      { status: 'former', nodeContributionSat: '500000', nodeFeeSat: `${inFee}`, capacitySat: '1500000' },
      { status: 'former', nodeContributionSat: '0', peerContributionSat: `${-100_000n - bobsFee}`, nodeFeeSat: '0' },
      { status: 'current', nodeContributionSat: `${-50_000n - outFee}`, capacitySat: `${capacitySat}` },
    ]);
    expect(report.channel).toMatchObject({
      fundingOutpoint: `${displayTxid(data.funding!.txid)}:${data.funding!.outputIndex}`,
      capacitySat: `${capacitySat}`,
    });
    const paidMsat = 25_000_001n - 4_000_000n + 800_000_000n - 7_000_000n;
    expect(report.state).toMatchObject({ localMsat: `${(1_150_000n - outFee) * 1_000n - paidMsat}`, inHtlcsMsat: '0' });
    expect(report.notChecked.join()).not.toMatch(/that the peer is|the file has none|tx_signatures/);
    expect(renderReport(report)).toMatch(/FUNDING OUTPUTS\n.*\n.* former +1\u202f000\u202f000 sat +0 sat /);
    expect(data.local.maxHtlcValueInFlightMsat).toBe(MAX_MSAT);
  });

  it('has both ends agree on each commitment of each funding', () => {
    const { agrees, files } = compare(channel.linesOf(alice), channel.linesOf(bob));
    expect(agrees).toBe(true);
    // Each of four attempts signs the present commitment once more. One payment has two fundings, and one has three.
    const { localCommitmentNumber } = channelOf(alice, bob).data;
    expect(files[0].checked.commitmentsSignedByPeer).toBe(localCommitmentNumber + 1 + 4 + 2 * 1 + 2 * 2);
    expect(files[1].checked.commitmentsSignedByUs).toBe(files[0].checked.commitmentsSignedByPeer);
  });

  it('verifies from each checkpoint, also in the middle of a splice', () => {
    const states = new Set<string>();
    for (const node of [alice, bob]) {
      const [places, entries] = [checkpointsOf(channel, node), channel.entriesOf(node)];
      for (const [at, from] of places.entries()) {
        states.add(renderState(from.snapshot.value.funding ?? 'single'));
        const to = places[at % 70 === 0 ? places.length - 1 : at + 1] ?? from;
        const lines = channel.linesOf(node, entries.slice(from.sequence, to.sequence + 1), to.snapshot.data);
        expect(verifyTexts(lines).failure, `from ${from.sequence}`).toBeUndefined();
      }
    }
    expect([...states].sort()).toEqual([
      'negotiating:checking',
      'negotiating:constructing',
      'negotiating:proposed',
      'negotiating:requested',
      'pending',
      'signing:awaitingCommitment',
      'signing:awaitingSignatures',
      'signing:signedFirst',
      'single',
    ]);
  });

  it('has files agree of which one ends or begins at another funding than the other', () => {
    const [ours, theirs] = [checkpointsOf(channel, alice), checkpointsOf(channel, bob)];
    const first = (places: Place[], numSplices: number): number =>
      places.findIndex(({ snapshot }) => snapshot.data.formerFundings?.length === numSplices);
    const later = between(channel, alice, ours[first(ours, 2)]!, ours[first(ours, 2) + 8]!);
    for (const end of [0, 6, 14, 30].map((more) => theirs[first(theirs, 1) + more]!))
      expect(compare(later, between(channel, bob, theirs[first(theirs, 1)]!, end))).toMatchObject({ agrees: true });
  });

  it('proves its peer by the announcement of a former funding', () => {
    const to = checkpointsOf(channel, alice).find(({ snapshot }) => snapshot.data.formerFundings?.length === 2)!;
    expect(to.snapshot.data.remoteAnnouncement).toBeUndefined();
    expect(verifyTexts(between(channel, alice, { sequence: 0 }, to)).notChecked.join()).not.toContain('the peer is');
    expect(verifyTexts(between(channel, alice, to, to)).notChecked.join()).toMatch(
      /that the peer is .*the 2 splices before the first entry/,
    );
  });

  describe('whose owner changes an entry, and makes all hashes anew', () => {
    /** Changes the first entry for which `change` returns something, and returns why the file then fails. */
    function faultOf(node: MeshNode, change: (entry: JournalEntry) => JournalEntry[] | undefined): string | undefined {
      const entries = channel.entriesOf(node).map(({ entry }) => entry);
      const at = entries.findIndex((entry) => change(entry) !== undefined);
      const forged = withRowsAnew(entries.toSpliced(at, 1, ...change(entries[at]!)!));
      return verifyTexts(channel.linesOf(node, forged)).failure?.reason;
    }

    type Edit<T extends Message['type']> = (message: MessageOf<T>) => Partial<MessageOf<T>>;
    function edited<T extends Message['type']>(bytes: Uint8Array | undefined, type: T, edit: Edit<T>) {
      const message = bytes && decodeMessage(bytes);
      return message?.type === type ? encodeMessage({ ...message, ...edit(message as MessageOf<T>) }) : undefined;
    }
    const received =
      <T extends Message['type']>(type: T, edit: Edit<T>) =>
      (entry: JournalEntry) => {
        const wire = edited(entry.wire, type, edit);
        return wire && [{ ...entry, wire }];
      };
    const sent =
      <T extends Message['type']>(type: T, edit: Edit<T>) =>
      (entry: JournalEntry) => {
        const bytes = edited(entry.signed[0], type, edit);
        return bytes && [{ ...entry, signed: [bytes] }];
      };
    const requested = (edit: (contribution: Splice['contribution']) => object) => (entry: JournalEntry) => {
      const { event } = entry;
      if (event.type !== 'splice') return undefined;
      return [{ ...entry, event: { ...event, contribution: { ...event.contribution, ...edit(event.contribution) } } }];
    };

    it('verifies as long as nothing is changed', () => {
      expect(faultOf(alice, (entry) => [entry])).toBeUndefined();
    });

    it('is caught with another contribution of either side', () => {
      const more = requested(({ amountSat }) => ({ amountSat: amountSat + 1n }));
      expect(faultOf(alice, more)).toMatch(/signature/);
      const less = received('splice_init', () => ({ fundingContributionSatoshis: 400_000n }));
      expect(faultOf(bob, less)).toMatch(/expected the transitions .*aborting/);
    });

    it('is caught with a larger coin, which would make its fee look higher', () => {
      const larger = requested(({ inputs }) => ({
        inputs: inputs.map((each) => ({ ...each, amountSat: 4_000_000n })),
      }));
      expect(faultOf(alice, larger)).toMatch(/the UTXO .* does not match the output of its previous transaction/);
    });

    it('is caught without the signature for one funding, of either side', () => {
      const isBatch = ({ event, signed }: JournalEntry) => event.type === 'turnEnded' && signed.length === 2;
      const ours = faultOf(alice, (entry) =>
        isBatch(entry) ? [{ ...entry, signed: entry.signed.slice(1) }] : undefined,
      );
      expect(ours).toMatch(/does not carry our signature/);
      const theirs = received('start_batch', () => ({ batchSize: 3 }));
      expect(faultOf(alice, theirs)).toMatch(/expected the transitions|points/);
      const { funding } = channelOf(alice, bob).data.formerFundings![1]!;
      const seen = new Set<number>();
      const wrongOnSplice = (entry: JournalEntry) => {
        const message = entry.wire && decodeMessage(entry.wire);
        if (message?.type !== 'commitment_signed' || !equals(message.fundingTxid!, funding.txid)) return undefined;
        // The first one comes alone, and the second in a batch.
        seen.add(entry.sequence);
        const wire = encodeMessage({ ...message, signature: flipped(message.signature) });
        return seen.size === 2 ? [{ ...entry, wire }] : undefined;
      };
      expect(faultOf(alice, wrongOnSplice)).toMatch(/expected the transitions .*offline/);
    });

    it('is caught with a wrong witness, or a wrong signature for the shared input', () => {
      const witness = sent('tx_signatures', ({ witnesses }) => ({ witnesses: witnesses.map((each) => flipped(each)) }));
      expect(faultOf(alice, witness)).toMatch(/tx_signatures does not carry our signature/);
      const shared: Edit<'tx_signatures'> = (message) => ({
        sharedInputSignature: flipped(message.sharedInputSignature!),
      });
      expect(faultOf(alice, sent('tx_signatures', shared))).toMatch(/tx_signatures does not carry our signature/);
      expect(faultOf(alice, received('tx_signatures', shared))).toMatch(/point|expected the transitions .*failed/);
    });
  });

  describe('whose owner changes the first checkpoint', () => {
    /** Returns a file of one checkpoint, from the time at which the third splice and its replacement are pending. */
    function fileOf(change: (data: ChannelData) => Partial<ChannelData>): string[] {
      const { sequence, snapshot: real } = checkpointsOf(channel, alice).find(
        ({ snapshot: { value, data } }) => value.funding === 'pending' && data.splices?.length === 2,
      )!;
      const { entry } = channel.entriesOf(alice)[sequence]!;
      const snapshot = { ...real, data: { ...real.data, ...change(real.data) } };
      const forged = { ...entry, event: { ...entry.event, snapshot }, stateHash: hashState(rowText(snapshot)) };
      return channel.linesOf(alice, rechained([forged]), snapshot.data);
    }
    const inSplice = (change: (splice: Splice) => Partial<Splice>): string[] =>
      fileOf(({ splices }) => ({ splices: splices!.with(0, { ...splices![0]!, ...change(splices![0]!) }) }));
    const inFormer = (localContributionSat: bigint, remoteContributionSat: bigint): string[] =>
      fileOf(({ formerFundings: all }) => ({
        formerFundings: all!.with(0, { ...all![0]!, localContributionSat, remoteContributionSat }),
      }));

    it('verifies as long as nothing is changed', () => {
      const statuses = verifyTexts(fileOf(() => ({}))).fundings?.map(({ status }) => status);
      expect(statuses).toEqual(['former', 'former', 'current', 'pending', 'pending']);
    });

    it.each<[string, (splice: Splice) => Partial<Splice>, RegExp]>([
      ['another contribution', () => ({ remoteContributionSat: 1_000n }), /signature/],
      ['no signature', () => ({ localSignatures: undefined }), /lacks the peer’s signature .* on the splice/],
      [
        'a wrong signature for the shared input',
        ({ remoteSignatures: real }) => ({ remoteSignatures: { ...real!, sharedInput: flipped(real!.sharedInput) } }),
        /the peer has not signed the splice/,
      ],
      [
        'another transaction',
        ({ transaction }) => ({ transaction: flipped(transaction, 0), remoteSignatures: undefined }),
        /the bytes of another transaction/,
      ],
    ])('is caught with %s on a pending splice', (_name, change, reason) => {
      expect(verifyTexts(inSplice(change)).failure?.reason).toMatch(reason);
    });

    it('is caught with earlier contributions that do not add up, and by the peer if they do', () => {
      expect(verifyTexts(inFormer(600_000n, 0n)).failure).toMatchObject({ code: 'audit_splice' });
      expect(compare(inFormer(600_000n, -100_000n), channel.linesOf(bob))).toMatchObject({
        agrees: false,
        files: [{ holds: true }, { holds: true }],
        failure: { reason: expect.stringContaining('different contributions') },
      });
    });

    it('is refused with more splices than a channel can have', () => {
      const many = fileOf(({ splices }) => ({ splices: Array.from({ length: 12 }, () => splices![0]!) }));
      expect(verifyTexts(many).failure).toMatchObject({ code: 'audit_malformed' });
    });
  });
});

describe('two histories of one channel', () => {
  it('do not agree if only one has a splice', async () => {
    const [real, other] = [await SplicedChannel.open(), await SplicedChannel.open()];
    await real.pay(real.alice, 1_000_000n);
    await other.splice(other.alice, IN);
    const { agrees, divergence } = compare(other.linesOf(other.alice), real.linesOf(real.bob));
    expect([agrees, divergence?.commitmentNumber]).toEqual([false, 0]);
    expect(divergence?.explanation).toContain('has invented a splice');
    expect(divergence?.versions[0].fundingTxid).not.toBe(divergence?.versions[1].fundingTxid);
    for (const { mesh } of [real, other]) mesh.end();
  });
});

describe('the file of a channel', () => {
  async function played(play: (channel: SplicedChannel) => Promise<void>): Promise<void> {
    const channel = await SplicedChannel.open(3);
    await play(channel).finally(() => channel.mesh.end());
  }

  /** Returns the report on a whole file, which must also verify from each of its last checkpoints. */
  function reportOf(channel: SplicedChannel, node: MeshNode) {
    const entries = channel.entriesOf(node);
    const starts = entries.filter(({ entry }) => entry.event.type === 'checkpoint').slice(-6);
    for (const { entry } of starts)
      expect(verifyTexts(channel.linesOf(node, entries.slice(entry.sequence))).failure).toBeUndefined();
    const report = verifyTexts(channel.linesOf(node));
    expect(report.failure).toBeUndefined();
    return report;
  }

  it('says so if a splice was locked without the peer’s tx_signatures', () =>
    played(async (channel) => {
      const { alice, bob } = channel;
      alice.loses = (type) => type === 'tx_signatures';
      await channel.splice(alice, IN);
      expect(reportOf(channel, bob).fundings?.at(-1)?.status).toBe('signing');
      await channel.lock();
      expect(reportOf(channel, bob).notChecked.join()).toContain('the file lacks its tx_signatures');
      expect(reportOf(channel, alice).notChecked.join()).not.toContain('tx_signatures');
    }));

  it('verifies if it ends before a lock, since a later entry has a preimage that the peer lacks', () =>
    played(async (channel) => {
      const { mesh, alice, bob } = channel;
      await channel.splice(alice, IN);
      await mesh.outcome(mesh.pay(alice, bob, 1_000_000n));
      let isCut = false;
      bob.loses = (type) => (isCut ||= type === 'update_fulfill_htlc') && !/locked|announcement/.test(type);
      await mesh.runFor(1_000);
      await mesh.mine(6);
      await mesh.runFor(1_000);
      expect(channelOf(bob, alice)).toMatchObject({
        data: { fundingSatoshis: 1_500_000n },
        value: { announcement: 'announced' },
      });
      const report = verifyTexts(await exportOf(bob));
      expect(report).toMatchObject({ holds: true, fundings: [{ status: 'current' }, { status: 'pending' }] });
      expect(report.notChecked.join()).toContain('they contain a preimage');
    }));

  it('verifies after an aborted attempt, and a force close that wins against a splice', () =>
    played(async (channel) => {
      const { mesh, alice, bob } = channel;
      // Alice signs a commitment on this one before Bob sees that it pays no fee.
      const contribution = { amountSat: 0n, inputs: [], outputs: [] };
      const request = { contribution, previousTransactions: [], feeratePerKw: 1_000, locktime: 0 };
      await tell(mesh, alice, bob, { type: 'splice', ...request });
      await mesh.runFor(1_000);
      expect(channelOf(alice, bob).data.abortedSplices).toHaveLength(1);
      bob.loses = (type) => type === 'tx_signatures';
      await channel.splice(alice, IN);
      await tell(mesh, bob, alice, { type: 'forceClose' });
      await mineUntil(mesh, 'both have closed it', () => isClosed(alice, bob) && isClosed(bob, alice));
      const report = reportOf(channel, bob);
      expect(report.fundings).toBeUndefined();
      expect(report).toMatchObject({
        channel: { capacitySat: '1000000' },
        state: { lifecycle: 'closed', localMsat: '300000000' },
      });
      expect(journalFaults(mesh)).toEqual([]);
    }));

  it('verifies after the node has given up an attempt, which the side that has signed cannot do', () =>
    played(async (channel) => {
      const { mesh, alice, bob } = channel;
      bob.loses = (type) => type === 'tx_signatures';
      await channel.splice(alice, IN);
      await tell(mesh, bob, alice, { type: 'abortSplice', reason: 'too late' });
      await tell(mesh, alice, bob, { type: 'abortSplice', reason: 'in time' });
      await mesh.runFor(1_000);
      expect(channelOf(bob, alice).value.funding).toEqual({ signing: 'signedFirst' });
      expect(channelOf(alice, bob).data.splices).toBeUndefined();
      const lines = await exportOf(alice);
      expect(lines.join()).toContain('abortSplice');
      expect(verifyTexts(lines)).toMatchObject({ holds: true });
    }));

  it('verifies after a force close on a splice that was never locked', () =>
    played(async (channel) => {
      const { mesh, alice, bob } = channel;
      await channel.splice(bob, out(100_000n));
      await mine(mesh);
      await tell(mesh, alice, bob, { type: 'forceClose' });
      await mineUntil(mesh, 'both have closed it', () => isClosed(alice, bob) && isClosed(bob, alice));
      expect(reportOf(channel, alice)).toMatchObject({
        state: { lifecycle: 'closed', localMsat: '700000000' },
        fundings: [{ status: 'former' }, { status: 'current' }],
      });
      expect(journalFaults(mesh)).toEqual([]);
    }));

  it('verifies, and still proves its peer, after the peer has changed its funding key', () =>
    played(async (channel) => {
      const { mesh, alice, bob } = channel;
      await spliceWithNewKey(mesh, alice, bob);
      expect(reportOf(channel, alice).fundings).toMatchObject([{ status: 'current' }, { status: 'pending' }]);
      await channel.lock();
      const spliceTxid = channelOf(alice, bob).data.splices![0]!.funding.txid;
      await hearFrom(mesh, alice, bob, { type: 'splice_locked', spliceTxid });
      expect(channelOf(alice, bob).data.remote?.fundingPubkey).toEqual(NEW_KEY);
      expect(verifyTexts(await exportOf(alice)).failure).toBeUndefined();
      await tell(mesh, alice, bob, { type: 'forceClose' });
      await mineUntil(mesh, 'Alice has closed it', () => isClosed(alice, bob));
      const report = reportOf(channel, alice);
      expect(report).toMatchObject({
        state: { lifecycle: 'closed', remoteMsat: '300000000' },
        fundings: [{ status: 'former' }, { status: 'current' }],
      });
      expect(report.notChecked.join()).not.toMatch(/tx_signatures|that the peer is/);
    }));

  it('has the capacity of a splice that its node found after a restore', () =>
    played(async (channel) => {
      const { mesh, alice, bob } = channel;
      const backup = bob.backup ?? '';
      await channel.splice(alice, IN);
      await channel.lock();
      bob.crash();
      bob.loseData();
      bob.recovery = { backup };
      bob.start();
      await mesh.runFor(60_000);
      await mineUntil(mesh, 'both have closed it', () => isClosed(alice, bob) && isClosed(bob, alice));
      const report = reportOf(channel, bob);
      expect(report).toMatchObject({
        channel: { capacitySat: '1500000' },
        state: { localMsat: '300000000', remoteMsat: '1200000000', inHtlcsMsat: '0' },
      });
      expect(report.notChecked.join()).toContain('found on chain after it had lost state');
    }));

  it('verifies after a reorg has put a revoked commitment in the place of a locked splice', () =>
    played(async (channel) => {
      const { mesh, alice, bob } = channel;
      const { data, htlcs, keys } = channelOf(alice, bob);
      const request = localCommitment(negotiated(data), htlcs, (at) => keys.channel.perCommitmentPoint(at), 'latest');
      const revoked = signedCommitment(request, data.localSignatures!.signature, keys, request.commitmentNumber);
      await channel.splice(alice, IN);
      await channel.lock();
      // Alice pays more than she had on the first funding.
      await channel.pay(alice, 900_000_000n);
      alice.crash();
      await mesh.reorg(2, [revoked]);
      await quiet(mesh);
      await mineUntil(mesh, 'Bob has closed it', () => isClosed(bob, alice));
      const report = reportOf(channel, bob);
      expect(report).toMatchObject({ state: { lifecycle: 'closed' }, channel: { capacitySat: '1000000' } });
      expect(BigInt(report.state!.localMsat)).toBeGreaterThan(990_000_000n);
    }));
});
