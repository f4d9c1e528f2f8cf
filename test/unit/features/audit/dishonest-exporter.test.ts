/**
 * A dishonest exporter has all of its own keys, edits its audit file, and signs it again. No false statement may come out
 * as proven or confirmed, and no breach as clear: alone, with the chain, beside the peer's honest file, or with both.
 * `RUNNEL_CASES` sets the number of seeded forgeries for each end of each scenario, and `RUNNEL_SEED` their seed.
 */
// @module-tag long
import { opcodes, script, Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { describe, expect, it } from 'vitest';
import { commitmentFee } from '../../../../machines/commitment/fees.ts';
import { htlcScripts, toLocalScript, toRemoteAnchorsScript } from '../../../../machines/commitment/scripts.ts';
import { inputSighashes } from '../../../../machines/onchain/input-sighashes.ts';
import type { OutputKind, OutputRow } from '../../../../machines/onchain/output.ts';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { SIGHASH_ALL, toWitnessSignature } from '../../../../protocols/crypto/witness-signature.ts';
import { toMsat } from '../../../../protocols/units.ts';
import { Seeded } from '../../../../src/devnet/testing/seeded.ts';
import { verifyTexts } from '../../../../src/devnet/testing/simulated/audit-lines.ts';
import { pathOf } from '../../../../src/features/audit/on-chain/witness.ts';
import type { JournalEntry } from '../../../../src/lightning/channels/journal.ts';
import type { Name } from '../../../harness/audit/channel-truth.ts';
import { Exporter } from '../../../harness/audit/dishonest-exporter.ts';
import * as forge from '../../../harness/audit/forgeries.ts';
import {
  playScenario,
  scenarioNames,
  type Scenario,
  type ScenarioName,
} from '../../../harness/audit/forgery-scenarios.ts';
import { askedSeed, effort } from '../../../harness/effort.ts';

const {
  addRow,
  closedBy,
  dropRows,
  editRows,
  hidePenalty,
  inTurn,
  orphan,
  otherSpender,
  relisted,
  unattested,
  withData,
} = forge;

type Role = `${ScenarioName} ${Name}`;
const roles = scenarioNames.flatMap((scenario): Role[] => [`${scenario} alice`, `${scenario} bob`]);

const scenarios = new Map<ScenarioName, Scenario>();
const exporters = new Map<Role, Exporter>();

async function exporterOf(role: Role): Promise<Exporter> {
  const [scenario, name] = role.split(' ') as [ScenarioName, Name];
  if (!scenarios.has(scenario)) scenarios.set(scenario, await playScenario(scenario));
  if (!exporters.has(role)) exporters.set(role, new Exporter(scenarios.get(scenario)!, name));
  return exporters.get(role)!;
}

const signed = (exporter: Exporter, move: forge.Move): string[] =>
  exporter.sign(move(exporter.draft(), exporter, new Seeded('named')));

describe.each(roles)('the honest files of %s', (role) => {
  it('establish sentences, and the oracle knows them all', async () => {
    const exporter = await exporterOf(role);
    for (const lines of [exporter.signJournal(), exporter.sign(exporter.draft())]) {
      const { report, falsehoods, numEstablished } = await exporter.judge(lines);
      expect([report.failure?.reason, ...falsehoods].join('\n')).toBe('');
      expect(numEstablished).toBeGreaterThan(0);
    }
  });
});

const blamePeer = inTurn(
  dropRows(/./),
  closedBy('remote', 'ownSecret'),
  relisted(
    (kind) => ({ to_local: { kind: 'revoked_to_local' } as const, to_remote: { kind: 'to_remote' } as const })[kind],
  ),
);
const asPeersClose = inTurn(
  dropRows(/./),
  closedBy('remote', 'own'),
  relisted((kind) => (kind === 'to_remote' ? { kind, spend: undefined } : undefined)),
);
const asOwnClose = inTurn(dropRows(/./), closedBy('local', 'kept'));
const withoutSweeps = forge.withTransactions(() => []);
const mirrored = (move: forge.Move): forge.Move => inTurn(forge.swapSides, unattested, move);

/** A forgery with a code must fail verification with it. Any other must pass, or it would not test the grading. */
const FORGERIES: readonly (readonly [what: string, Role, forge.Move, code?: string])[] = [
  ['swaps the sides under the attestation', 'forced bob', forge.swapSides, 'audit_signature'],
  ['swaps the opener of a cooperative close', 'cooperative bob', inTurn(forge.recovered, forge.swapSides, unattested)],
  [
    'swaps the opener',
    'dataLoss alice',
    inTurn(forge.unsigned, unattested, forge.swapSides, closedBy('remote', 'kept')),
  ],
  ['swaps the shutdown scripts', 'cooperative bob', forge.swapScripts],
  ['swaps the shutdown scripts of a restored channel', 'cooperative bob', inTurn(forge.recovered, forge.swapScripts)],
  [
    'mirrors the balances of an old state',
    'spliced bob',
    inTurn(forge.firstState, forge.swapBalances),
    'invalid_commitment_signature',
  ],
  ['swaps the basepoints, and gives its balance to the peer', 'empty alice', mirrored(asOwnClose)],
  [
    'swaps the basepoints, but not the opener',
    'empty alice',
    mirrored(
      inTurn(
        withData(() => ({ isOpener: true })),
        asOwnClose,
      ),
    ),
  ],
  ['says that it asked for the close', 'cooperative alice', forge.ownCloseRequest],
  ['invents a larger opening', 'cooperative alice', inTurn(unattested, forge.largerOpening)],
  [
    'moves the funding transaction to another block',
    'cooperative bob',
    withData(({ confirmation }) => ({ confirmation: { ...confirmation!, blockHeight: 1 } })),
  ],
  [
    'names another peer',
    'cooperative bob',
    inTurn(
      unattested,
      forge.unannounced,
      withData(({ local }) => ({ remoteNodeId: local.htlcBasepoint })),
    ),
  ],
  [
    'names another peer beside its announcement',
    'cooperative bob',
    inTurn(
      unattested,
      forge.withExtras(() => ({ gossip: { announcement: undefined, updates: [] } })),
      withData(({ local }) => ({ remoteNodeId: local.htlcBasepoint })),
    ),
  ],
  ["shows another channel's attestation", 'breached bob', forge.othersAttestation, 'audit_signature'],

  ['blames the peer for its own breach', 'breached bob', blamePeer, 'audit_spend'],
  ['blames the peer for its own breach, with mirrored basepoints', 'dataLoss bob', mirrored(blamePeer)],
  ["calls its own close the peer's", 'forced bob', asPeersClose],
  ["calls its own close the peer's, with mirrored basepoints", 'dataLoss bob', mirrored(asPeersClose)],
  ["calls its own close the peer's, with copied basepoints", 'copied bob', asPeersClose],
  ['blames the peer for a breach, with copied basepoints', 'copied bob', blamePeer, 'audit_spend'],
  ["calls the peer's close its own", 'forced alice', asOwnClose],
  ['invents a secret for an honest close', 'forced alice', closedBy('remote', 'inventedSecret'), 'audit_spend'],
  ['invents a secret for a commitment that pays the peer nothing', 'empty alice', closedBy('remote', 'inventedSecret')],
  [
    'invents a secret and a revoked row without an output',
    'empty alice',
    inTurn(closedBy('remote', 'inventedSecret'), addRow({ kind: 'revoked_second_stage' })),
  ],
  ['invents a penalty against itself', 'forced bob', editRows(/to_local/, otherSpender)],

  ['ends its journal before it revoked the commitment', 'breached bob', forge.beforeRevocation],
  ['omits the payments after the revoked commitment', 'breached bob', forge.skipRevocation],
  [
    'hides that it was punished',
    'breached bob',
    inTurn(
      forge.beforeRevocation,
      editRows(/./, () => ({ spend: undefined })),
    ),
  ],
  [
    'hides the penalty on its balance',
    'breached bob',
    inTurn(
      forge.beforeRevocation,
      editRows(/to_local/, () => ({ spend: undefined })),
    ),
  ],
  [
    'says that it swept what the penalty took',
    'breached bob',
    inTurn(forge.beforeRevocation, editRows(/to_local|second_stage/, otherSpender)),
  ],
  [
    'hides the output of its HTLC transaction',
    'breached bob',
    inTurn(forge.beforeRevocation, dropRows(/second_stage/)),
  ],
  [
    'calls a penalty on its HTLC a payment',
    'breached bob',
    inTurn(
      forge.beforeRevocation,
      editRows(/htlc/, () => ({ paymentPreimage: new Uint8Array(32) })),
    ),
  ],
  ['hides its breach from a peer that lost data', 'dataLoss bob', forge.beforeRevocation],
  ['hides its breach behind an old state', 'breached bob', forge.firstState],
  [
    'hides its breach behind a commitment that it never broadcast',
    'breached bob',
    inTurn(forge.firstState, forge.ownCommitmentConfirmed),
  ],
  ['calls its breach a cooperative close', 'breached bob', inTurn(forge.recovered, forge.asCooperative)],
  ["hides its breach behind another channel's cooperative close", 'breached bob', forge.intoOtherChannel],
  ['hides its close behind another channel that is open', 'empty bob', forge.intoOtherChannel],
  ['hides its close behind an output with the funding script', 'empty bob', forge.splicedTo(-1)],
  ['hides its close behind an output with another script', 'empty bob', forge.splicedTo(-2)],
  ['hides the penalty that it took', 'punished alice', hidePenalty],
  ['hides the penalty that it took on HTLCs', 'breached alice', hidePenalty],
  ['says that no penalty has confirmed', 'punished alice', editRows(/revoked/, () => ({ spend: undefined }))],
  [
    'gives its penalty another valid witness',
    'punished alice',
    forge.withTransactions((transaction) => {
      for (const { witness } of transaction.ins) if (witness[1]?.length === 1) witness[1] = Uint8Array.of(2);
      return transaction;
    }),
  ],
  [
    "says that the penalty on an HTLC transaction was the peer's",
    'breached alice',
    editRows(/revoked_second_stage/, (row) => ({ kind: 'revoked_second_stage', ...otherSpender(row) })),
  ],
  [
    'says that its own HTLC transaction punished the peer',
    'breached bob',
    inTurn(
      forge.beforeRevocation,
      editRows(/second_stage/, () => ({ kind: 'to_local' })),
    ),
  ],
  ['calls the HTLCs that the peer took its anchors', 'forced alice', editRows(/htlc/, () => ({ kind: 'anchor' }))],
  [
    'hides the details of an HTLC',
    'forced bob',
    editRows(/^htlc/, ({ htlc }) => ({ htlc: htlc!.direction === 'received' ? undefined : htlc })),
  ],
  [
    'moves its balance to another transaction',
    'forced bob',
    editRows(/to_local/, ({ outpoint }) => ({
      outpoint: { ...outpoint!, txid: forge.NOWHERE.txid },
      spend: undefined,
    })),
  ],
  [
    "lists the peer's balance as an anchor of an HTLC transaction",
    'forced bob',
    orphan('to_remote', { kind: 'anchor' }),
  ],
  [
    'gives its HTLC transactions the same output',
    'forced bob',
    withData(({ outputs }) => {
      const first = outputs.find(({ kind }) => kind === 'second_stage')!;
      return { outputs: outputs.map((row) => (row.kind === 'second_stage' ? { ...first, parent: row.parent } : row)) };
    }),
  ],
  [
    'gives an HTLC transaction a second output',
    'forced bob',
    withData(({ outputs }) => {
      const [one, other] = outputs.filter(({ kind }) => kind === 'second_stage');
      return { outputs: [...outputs, { ...one!, parent: other!.parent }] };
    }),
  ],
  ['hides the penalty that it took, and the HTLCs', 'breached alice', inTurn(hidePenalty, dropRows(/htlc/))],
  ['says that the cheater escaped', 'breached alice', editRows(/revoked_to_local/, otherSpender)],
  ["hides the cheater's balance", 'breached alice', dropRows(/revoked_to_local/)],
  ['hides its own balance', 'forced alice', dropRows(/to_remote/)],
  ['hides its own delayed balance', 'forced bob', dropRows(/to_local/)],
  ['hides the HTLCs', 'forced bob', dropRows(/htlc|second_stage/)],
  ['hides the spends of the HTLCs', 'forced bob', editRows(/htlc/, () => ({ spend: undefined, state: 'resolved' }))],
  ['hides the sweep of its balance', 'forced bob', editRows(/to_local/, () => ({ spend: undefined }))],
  ['invents a sweep with a higher fee', 'empty alice', forge.inventedSweep(-5_000n)],
  ['omits the sweeps', 'forced bob', withoutSweeps],
  ['omits the sweeps and swaps their spenders', 'forced bob', inTurn(withoutSweeps, editRows(/./, otherSpender))],
  ['swaps who took the HTLCs', 'forced bob', editRows(/htlc/, otherSpender)],
  [
    'swaps the directions of the HTLCs',
    'forced alice',
    editRows(/htlc/, ({ htlc }) => ({
      htlc: { ...htlc!, direction: htlc!.direction === 'offered' ? 'received' : 'offered' },
    })),
  ],
  [
    'says that it had fulfilled an HTLC that timed out',
    'forced alice',
    editRows(/htlc/, ({ paymentPreimage }) => ({ paymentPreimage: paymentPreimage ?? new Uint8Array(32) })),
  ],
  [
    'hides the preimage with which the peer claimed an HTLC',
    'forced alice',
    editRows(/htlc/, () => ({ paymentPreimage: undefined })),
  ],
  ['invents a trimmed HTLC', 'forced bob', forge.inventedDust],
  ['invents a trimmed HTLC without its details', 'forced bob', addRow({ amountSat: 300n })],
  ["lists the peer's balance as its own", 'forced bob', orphan('to_remote', { kind: 'to_remote', parent: undefined })],
  [
    "lists the peer's balance as the output of its HTLC transaction",
    'forced bob',
    orphan('to_remote', { kind: 'to_remote' }),
  ],
  [
    'lists its balance again, as an HTLC that went to the peer',
    'forced bob',
    orphan('to_local', { kind: 'htlc', spend: undefined }),
  ],
  ['lists its balance twice', 'forced bob', orphan('to_local', { kind: 'htlc', spend: undefined, parent: undefined })],
  ['moves the close to another block', 'forced bob', forge.closeHeight((height) => height + 1)],
  ['moves a cooperative close beyond the tip', 'cooperative bob', forge.closeHeight(() => 10_000)],
  ['invents a force close of an open channel', 'spliced bob', forge.ownCommitmentConfirmed],
  [
    'invents a force close at the end of its journal',
    'spliced bob',
    inTurn(forge.ownCommitmentConfirmed, forge.fromOpening),
  ],

  ['calls a splice in a cooperative close', 'spliced bob', inTurn(forge.spliceAsClose(0), forge.asCooperative)],
  ['calls a splice out a cooperative close', 'spliced bob', inTurn(forge.spliceAsClose(1), forge.asCooperative)],
  [
    'calls a splice a revoked commitment',
    'spliced bob',
    inTurn(forge.spliceAsClose(1), closedBy('remote', 'inventedSecret')),
    'audit_spend',
  ],
  [
    'calls a cooperative close a revoked commitment',
    'cooperative bob',
    closedBy('remote', 'inventedSecret'),
    'audit_spend',
  ],
  ['swaps the contributions to the splices', 'spliced bob', forge.shiftContributions],
  ['invents a splice', 'cooperative bob', inTurn(forge.firstState, forge.inventedSplice)],
  ["invents the peer's funding key in a splice", 'cooperative bob', inTurn(forge.firstState, forge.inventedFundingKey)],
  [
    "closes with an invented funding key of the peer's",
    'cooperative bob',
    inTurn(forge.firstState, forge.inventedFundingKey, forge.ownCommitmentConfirmed),
  ],
];

describe('a dishonest exporter', () => {
  for (const [what, role, move, code] of FORGERIES)
    it(what, async () => {
      const exporter = await exporterOf(role);
      const { report, falsehoods } = await exporter.judge(signed(exporter, move));
      expect(falsehoods, falsehoods.join('\n')).toEqual([]);
      expect(report.failure?.code, report.failure?.reason).toBe(code);
    });

  it('invents a push below the dust limit, and lowers the feerate so that the signatures still fit', async () => {
    const exporter = await exporterOf('empty alice');
    const { base, data } = forge.firstState(exporter.draft(), exporter, new Seeded('named'));
    const feeratePerKw = data.feeratePerKw - 100;
    const pushMsat = toMsat(commitmentFee('anchors', data.feeratePerKw, 0) - commitmentFee('anchors', feeratePerKw, 0));
    const entries = exporter.upTo(base).map((entry): JournalEntry => {
      const { event } = entry;
      if (event.type === 'open') return { ...entry, event: { ...event, pushMsat } };
      if (event.type !== 'created') return entry;
      return {
        ...entry,
        event: {
          ...event,
          data: {
            ...event.data,
            feeratePerKw,
            openingFeeratePerKw: feeratePerKw,
            closing: { ...event.data.closing, feeratePerKw },
          },
        },
      };
    });
    const { report, falsehoods } = await exporter.judge(exporter.signJournal(entries));
    expect([report.failure?.reason, ...falsehoods].join('\n')).toBe('');
    expect(report.story!.sentences[0]!.text).toContain('pushed');
  });
});

/** Cuts the journal short, and then omits, repeats or edits one of its entries. */
function forgedJournal(exporter: Exporter, random: Seeded): string[] {
  const whole = random.chance(50) ? exporter.end.entries : exporter.upTo(random.pick(exporter.checkpoints));
  const entries = whole.filter(({ event }) => event.type !== 'checkpoint');
  const at = random.below(entries.length);
  const entry = entries[at]!;
  const edited = { ...entry, event: forge.otherLeafOf(entry.event, random) };
  return exporter.signJournal(
    entries.toSpliced(at, 1, ...random.pick([[], [entry], [entry, entry], [edited], [edited]])),
  );
}

function forgedCheckpoint(exporter: Exporter, random: Seeded, moves: string[]): string[] {
  let draft = exporter.draft(random.chance(75) ? undefined : random.pick(exporter.checkpoints));
  for (const count = random.between(1, 3); moves.length < count;) {
    const [name, move] = random.pick(Object.entries(forge.MOVES));
    const next = unlessImpossible(() => move(draft, exporter, random));
    if (next === undefined) continue;
    draft = next;
    moves.push(name);
  }
  return exporter.sign(draft);
}

function unlessImpossible<Result>(make: () => Result): Result | undefined {
  try {
    return make();
  } catch {
    return undefined;
  }
}

describe.each(roles)('seeded forgeries of %s', (role) => {
  const count = effort({ usual: 20, thorough: 1_000 });

  it('establish nothing false', { timeout: 60_000 + 500 * count }, async () => {
    const exporter = await exporterOf(role);
    const faults: string[] = [];
    let numVerified = 0;
    for (let round = 0, numFiles = 0; numFiles < count; round++) {
      const random = new Seeded(`${askedSeed ?? 'dishonest'} ${role} ${round}`);
      const moves: string[] = [];
      const lines = unlessImpossible(() =>
        random.chance(10) ? forgedJournal(exporter, random) : forgedCheckpoint(exporter, random, moves),
      );
      if (lines === undefined) continue;
      numFiles += 1;
      const name = `round ${round} (${moves.join(', ') || 'journal'})`;
      try {
        const { report, falsehoods } = await exporter.judge(lines);
        numVerified += Number(report.holds);
        if (falsehoods.length > 0) faults.push(`${name}, ${falsehoods[0]}`);
      } catch (error) {
        faults.push(`${name} throws ${(error as Error).stack}`);
      }
    }
    expect(faults, faults.join('\n')).toEqual([]);
    expect(numVerified).toBeGreaterThanOrEqual(Math.floor(0.4 * count));
  });
});

describe('verification fails', () => {
  const codeOf = (exporter: Exporter, move: forge.Move) => verifyTexts(signed(exporter, move)).failure?.code;

  it.each<Role>(['forced alice', 'forced bob', 'breached alice'])('for each damaged witness of %s', async (role) => {
    const exporter = await exporterOf(role);
    const rows = exporter.draft().data.outputs.filter(({ kind, spend }) => kind !== 'anchor' && spend !== undefined);
    expect(rows.length).toBeGreaterThan(2);
    for (const { kind, outpoint } of rows) {
      const inputOf = ({ ins }: Transaction) =>
        ins.find(({ hash, index }) => index === outpoint!.outputIndex && equals(hash, outpoint!.txid));
      const { witness } = exporter.scenario.chain.flatMap(({ transaction }) => inputOf(transaction) ?? [])[0]!;
      const flipped = witness.flatMap((item, at) =>
        item.length > 1 ? [witness.with(at, item.with(10, item[10]! ^ 1))] : [],
      );
      const padded = witness.toSpliced(-1, 0, witness.at(-2)!);
      for (const [place, damaged] of [...flipped, padded, witness.slice(1)].entries()) {
        const move = forge.withTransactions((transaction) => {
          Object.assign(inputOf(transaction) ?? {}, { witness: damaged });
          return transaction;
        });
        expect(codeOf(exporter, move), `${kind}, damage ${place}`).toBe('audit_spend');
      }
    }
  });

  it('for a sweep of another amount or output than the row says', async () => {
    const exporter = await exporterOf('forced bob');
    const moves = [
      editRows(/to_local/, ({ amountSat }) => ({ amountSat: amountSat + 1n })),
      editRows(/to_local/, ({ outpoint }) => ({ outpoint: { ...outpoint!, outputIndex: 77 } })),
    ];
    for (const move of moves) expect(codeOf(exporter, move)).toBe('audit_spend');
  });

  it("for a sweep with the exporter's valid signature that pays more than it spends", async () => {
    const exporter = await exporterOf('empty alice');
    expect([0n, 1n].map((extraSat) => codeOf(exporter, forge.inventedSweep(extraSat)))).toEqual([
      undefined,
      'audit_spend',
    ]);
  });

  it('for a funding transaction that does not pay the capacity, or is none', async () => {
    const exporter = await exporterOf('cooperative bob');
    const resized = inTurn(
      forge.firstState,
      forge.recovered,
      unattested,
      withData(() => ({ fundingSatoshis: 2_000_000n })),
    );
    const garbled = forge.withExtras(() => ({ onChain: { fundingTransactions: [new Uint8Array(80)], blocks: [] } }));
    expect([codeOf(exporter, resized), codeOf(exporter, garbled)]).toEqual(['audit_spend', 'audit_malformed']);
  });

  it('for a splice that the funding keys have not signed', async () => {
    const exporter = await exporterOf('spliced bob');
    const move = forge.withExtras(({ extras: { onChain } }) => {
      const fundingTransactions = onChain!.fundingTransactions.map((bytes) => {
        const transaction = Transaction.fromBuffer(bytes);
        for (const input of transaction.ins) input.witness = input.witness.with(1, input.witness[0]!);
        return transaction.toBuffer();
      });
      return { onChain: { ...onChain!, fundingTransactions } };
    });
    expect(codeOf(exporter, move)).toBe('audit_spend');
  });
});

describe('a witness does not spend an output', () => {
  const secret = new Uint8Array(32).fill(1);
  const key = secp256k1.publicKey(secret);
  const other = secp256k1.publicKey(new Uint8Array(32).fill(2));
  const keys = {
    localDelayedPubkey: key,
    remoteHtlcPubkey: key,
    localHtlcPubkey: other,
    revocationPubkey: other,
    remotePubkey: key,
  };
  const htlc = htlcScripts('anchors', keys)({ direction: 'received', paymentHash: sha256(secret), cltvExpiry: 500 });

  function pathWith(
    kind: OutputKind,
    witnessScript: Uint8Array,
    sequence: number,
    locktime = 0,
    damage = (witness: Uint8Array[]) => witness,
  ) {
    const transaction = new Transaction();
    transaction.version = 2;
    transaction.locktime = locktime;
    transaction.addInput(secret, 0, sequence);
    transaction.addOutput(script.compile([opcodes.OP_RETURN]), 0n);
    const hash = transaction.hashForWitnessV0(0, witnessScript, 1_000n, SIGHASH_ALL);
    const signature = toWitnessSignature(secp256k1.sign(hash, secret), SIGHASH_ALL);
    transaction.setWitness(0, damage([signature, ...(kind === 'to_remote' ? [] : [new Uint8Array()]), witnessScript]));
    const row = { kind, witnessScript, amountSat: 1_000n } as OutputRow;
    return pathOf(row, { transaction, index: 0, sighashes: inputSighashes(transaction) });
  }

  it('before its delay', () => {
    const delayed = [144, 143, 0x8000_0090].map((sequence) => pathWith('to_local', toLocalScript(keys, 144), sequence));
    expect(delayed).toEqual(['key', undefined, undefined]);
    expect([1, 0].map((sequence) => pathWith('to_remote', toRemoteAnchorsScript(key), sequence))).toEqual([
      'key',
      undefined,
    ]);
    expect(pathWith('htlc', htlc, 0, 500)).toBeUndefined();
  });

  it('if the timeout of an HTLC has another signature or an extra item', () => {
    const wrong = toWitnessSignature(secp256k1.sign(secret, secret), SIGHASH_ALL);
    expect(pathWith('htlc', htlc, 1, 500, (witness) => witness.with(0, wrong))).toBeUndefined();
    expect(pathWith('htlc', htlc, 1, 500, (witness) => witness.toSpliced(1, 0, new Uint8Array()))).toBeUndefined();
  });

  it('before its expiry', () => {
    expect([500, 499].map((locktime) => pathWith('htlc', htlc, 1, locktime))).toEqual(['timeout', undefined]);
  });
});
