/** Tests the rules of the grading that need a rarer channel, or another peer's file, than `dishonest-exporter.test.ts` has. */
// @module-tag long
import { Transaction } from 'bitcoinjs-lib';
import { compare } from 'uint8arrays';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { fundingOutput } from '../../../../machines/commitment/funding.ts';
import { isP2wsh, p2wsh } from '../../../../machines/commitment/scripts.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { SIGHASH_ALL, toWitnessSignature } from '../../../../protocols/crypto/witness-signature.ts';
import { Seeded } from '../../../../src/devnet/testing/seeded.ts';
import { auditLines, verifyTexts } from '../../../../src/devnet/testing/simulated/audit-lines.ts';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import { compareVerified, verifiedFile } from '../../../../src/features/audit/compare.ts';
import { NO_GOSSIP, readHeader } from '../../../../src/features/audit/header.ts';
import { lookUp } from '../../../../src/features/audit/on-chain/findings.ts';
import { resolutionOf } from '../../../../src/features/audit/on-chain/resolution.ts';
import { reportOf, type AuditReport } from '../../../../src/features/audit/report.ts';
import { Exporter } from '../../../harness/audit/dishonest-exporter.ts';
import * as forge from '../../../harness/audit/forgeries.ts';
import { Play, playScenario } from '../../../harness/audit/forgery-scenarios.ts';
import { exportOf, IN } from '../../../harness/audit/spliced-channel.ts';
import { ELSEWHERE } from '../../../harness/channel/splices.ts';
import { openBetween, quiet, usable } from '../../../harness/endings/endings.ts';
import { dualPair, openDual, restartWith } from '../../../harness/opening/dual.ts';
import { pays } from '../../../harness/opening/trio.ts';

const INVENTED_SECRET = new Uint8Array(32).fill(7);
const SIGNED_COMMITMENT = /signed commitment \d+, which would pay/;

const verified = (lines: readonly string[]) => verifiedFile((options) => verifyTexts(lines, options));
const signed = (exporter: Exporter, move: forge.Move): string[] =>
  exporter.sign(move(exporter.draft(), exporter, new Seeded('guards')));

/** Returns the grade of each sentence that matches. The file must be valid, since a fault makes every sentence stated. */
function gradesOf({ failure, story }: AuditReport, pattern: RegExp): string[] {
  expect(failure).toBeUndefined();
  return story!.sentences.filter(({ text }) => pattern.test(text)).map(({ grade }) => grade);
}

describe('an attested opening', () => {
  it.each([
    ['of whole satoshis', 'proven', 300_000_000n],
    ['with a fraction of a satoshi', 'stated', 300_000_500n],
    ['below the dust limit', 'stated', 100_000n],
  ])('with a push %s is %s', async (_, grade, pushMsat) => {
    const mesh = await Mesh.create({ seed: 'pushed', nodes: ['alice', 'bob'] });
    onTestFinished(() => mesh.end());
    await openBetween(mesh, mesh.named('alice'), mesh.named('bob'), 1_000_000n, pushMsat);
    for (const node of mesh.nodes) {
      const lines = await mesh.outcome(exportOf(node));
      expect(readHeader(lines[0]!).attestation).toBeDefined();
      expect(gradesOf(verifyTexts(lines), /opened the channel.*pushed/)).toEqual([grade]);
    }
  });

  it('with two contributions is proven, like its commitments, only if the file has the first commitment', async () => {
    const pair = await dualPair('contributed', 400_000n);
    const { mesh, opener, accepter } = pair;
    onTestFinished(() => mesh.end());
    for (const node of mesh.nodes)
      await restartWith(mesh, node, { ...node.options, journalLimits: { checkpointEntries: 1, keepEntries: 0 } });
    await mesh.outcome(mesh.connect(opener, accepter));
    await openDual(pair);
    await mesh.mine(3);
    await usable(mesh);
    expect(await pays(mesh, opener, accepter, 50_000_000n)).toBe('succeeded');
    await quiet(mesh);
    for (const { node, keys } of mesh.nodes) {
      const { index, data } = [...node.channels.all()][0]!;
      const entries = node.channelStore.journal(index, 0, 10_000);
      const extras = { attestation: node.features.audit.attestations.get(data) };
      const gradesFrom = (first: number): string[][] => {
        const report = verifyTexts(auditLines(entries.slice(first), data, keys, NO_GOSSIP, extras));
        return [gradesOf(report, /opened the channel.*added/), gradesOf(report, SIGNED_COMMITMENT)];
      };
      expect(gradesFrom(0)).toEqual([['proven'], ['proven']]);
      expect(gradesFrom(entries.findLastIndex(({ entry }) => entry.event.type === 'checkpoint'))).toEqual([
        ['stated'],
        [],
      ]);
    }
  });
});

it('a zero-fee commitment without a P2WSH output does not pass as a cooperative close', async () => {
  const play = await Play.begin(0n, { zeroFee: true });
  const { commitment } = play.copyBobs();
  expect(commitment.outs.some(({ script }) => isP2wsh(script))).toBe(false);
  await play.confirm(commitment);
  await quiet(play.mesh);
  const bob = new Exporter(await play.end(), 'bob');
  const { report, falsehoods } = await bob.judge(signed(bob, forge.inTurn(forge.recovered, forge.asCooperative)));
  expect(falsehoods).toEqual([]);
  expect(gradesOf(report, /cooperative/)).toEqual(['stated']);
});

describe("what the peer got from its own commitment, beside the peer's file", () => {
  async function gradeWith(lines: string[], peers: string[], exporter: Exporter): Promise<string> {
    const files = [verified(lines), verified(peers)] as const;
    const reports = files.map(({ report }) => report);
    expect(reports.map(({ failure }) => failure)).toEqual([undefined, undefined]);
    const both = compareVerified(files, await lookUp(reports, exporter.lookup()));
    return gradesOf(both.files[0], /(in the end|from the close), /i).join();
  }

  it("is stated if the exporter hides a penalty that the peer's file shows", async () => {
    const scenario = await playScenario('punished');
    const [alice, bob] = [new Exporter(scenario, 'alice'), new Exporter(scenario, 'bob')];
    // Bob's file is that of a node that resumed from an old snapshot, and took the revoked commitment for its latest.
    expect(await gradeWith(signed(alice, forge.hidePenalty), signed(bob, forge.beforeRevocation), alice)).toBe(
      'stated',
    );
  });

  it("is confirmed only while the peer's sweep is in the best chain", async () => {
    const play = await Play.begin(300_000n);
    await play.forceClose();
    await play.resolve();
    const scenario = await play.end();
    const [alice, bob] = [new Exporter(scenario, 'alice'), new Exporter(scenario, 'bob')];
    const files = [alice.signJournal(), bob.signJournal()] as const;
    expect(await gradeWith(...files, alice)).toBe('confirmed');

    const { spend } = bob.draft().data.outputs.find(({ kind }) => kind === 'to_local')!;
    const chain = scenario.chain.filter(({ transaction }) => compare(transaction.getHash(), spend!.txid) !== 0);
    expect(await gradeWith(...files, new Exporter({ ...scenario, chain }, 'alice'))).toBe('stated');
  });
});

describe('an exporter splices out to its funding key and an invented one, and calls the spend of that output the close', () => {
  let bob: Exporter;
  let lines: string[];

  beforeAll(async () => {
    const play = await Play.begin(300_000n);
    const keys = play.nodes.bob.keys.channel(0);
    const [ownKey, inventedKey] = [keys.publicKeys.fundingPubkey, secp256k1.publicKey(INVENTED_SECRET)];
    const { scriptPubkey, witnessScript } = fundingOutput(ownKey, inventedKey);
    const amountSat = 100_000n;
    await play.splice('bob', { kind: 'out', output: { script: scriptPubkey, amountSat }, feeratePerKw: 1_000 });
    const splice = play.mesh.chain.transactions.at(-1)!;
    const outputIndex = splice.transaction.outs.findIndex(({ value }) => value === amountSat);

    const transaction = new Transaction();
    transaction.version = 2;
    transaction.addInput(splice.transaction.getHash(), outputIndex);
    transaction.addOutput(ELSEWHERE, amountSat - 1_000n);
    const hash = transaction.hashForWitnessV0(0, witnessScript, amountSat, SIGHASH_ALL);
    const signatures = [keys.signLocalCommitment(hash, 0, 0), secp256k1.sign(hash, INVENTED_SECRET)];
    const sorted = compare(ownKey, inventedKey) < 0 ? signatures : signatures.toReversed();
    transaction.setWitness(0, [
      new Uint8Array(),
      ...sorted.map((each) => toWitnessSignature(each, SIGHASH_ALL)),
      witnessScript,
    ]);
    await play.confirm(transaction);
    const close = play.mesh.chain.transactions.at(-1)!;

    bob = new Exporter(await play.end(), 'bob');
    const announced = bob.checkpoints.find(({ event }) => event.snapshot.data.remoteAnnouncement !== undefined)!;
    const found = {
      transaction: splice.transaction.toBuffer(),
      blockHeight: splice.height,
      outputIndexes: [outputIndex],
    };
    const move = forge.inTurn(
      () => bob.draft(announced),
      forge.withData(() => ({ foundSplices: [found] })),
      forge.closeWith(close),
      forge.asCooperative,
    );
    lines = signed(bob, move);
  });

  it("which neither the peer's attestation nor its announcement makes a cooperative close", () => {
    const report = verifyTexts(lines);
    expect(gradesOf(report, /cooperative/)).toEqual(['stated']);
    expect(report.verdict).toMatchObject({ grade: 'stated', isPeerProven: false });
  });

  it('which the chain does not confirm as the close', async () => {
    expect((await bob.judge(lines)).falsehoods).toEqual([]);
  });
});

// Verification checks the rows of a first checkpoint too, so this test calls the resolution directly.
it("a revealed HTLC without a record is a revoked commitment's only if the secret's revocation key is in its script", async () => {
  const { data } = new Exporter(await playScenario('breached'), 'alice').draft();
  const row = data.outputs.find(({ kind }) => kind === 'revoked_htlc')!;
  // The HTLC is the only output, so no other script depends on the secret.
  const transaction = Transaction.fromBuffer(data.fundingSpend!.transaction);
  transaction.outs = [{ script: p2wsh(row.witnessScript), value: row.amountSat }];
  const outpoint = { txid: transaction.getHash(), outputIndex: 0 };
  const revealed = {
    ...data,
    fundingSpend: { ...data.fundingSpend!, transaction: transaction.toBuffer() },
    outputs: [{ ...row, outpoint, htlc: undefined, spend: undefined }],
  };
  const invented = { ...revealed, ending: { ...data.ending!, perCommitmentSecret: INVENTED_SECRET } };
  expect([revealed, invented].map((each) => resolutionOf(each, []).isCommitment)).toEqual([true, false]);
});

describe('a splice', () => {
  it('has a proven commitment only once the splice is established', async () => {
    const play = await Play.begin(300_000n);
    await play.splice('alice', IN);
    const alice = new Exporter(await play.end(), 'alice');
    const { report, audited } = verified(alice.signJournal());
    const onChain = reportOf(audited, { chain: await lookUp([report], alice.lookup()) });
    expect([gradesOf(report, /in a splice/i), gradesOf(report, SIGNED_COMMITMENT)]).toEqual([['stated'], []]);
    expect([gradesOf(onChain, /in a splice/i), gradesOf(onChain, SIGNED_COMMITMENT)]).toEqual([
      ['confirmed'],
      ['proven'],
    ]);
  });

  it('is stated after a reorg has removed it, although it stays locked', async () => {
    const play = await Play.begin(300_000n);
    await play.splice('alice', IN);
    play.mesh.chain.reorg(2);
    await play.mesh.everybodySees();
    const report = verifyTexts(new Exporter(await play.end(), 'alice').signJournal());
    expect(gradesOf(report, /in a splice/i)).toEqual(['stated']);
    expect(report.transactions!.map(({ role }) => role)).toEqual(['funding']);
  });
});
