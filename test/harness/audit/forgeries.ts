/** The moves of a dishonest exporter. Each takes a draft, so that a seeded search can combine them. */
import { Transaction } from 'bitcoinjs-lib';
import { localCommitment } from '../../../machines/channel/commitments/requests.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import type { ChannelData, SideParameters } from '../../../machines/channel/data.ts';
import { basepointsOf } from '../../../machines/channel/resolution/spending.ts';
import { readCommitmentNumber } from '../../../machines/commitment/commitment-number.ts';
import { buildCommitment } from '../../../machines/commitment/commitment-transaction.ts';
import { commitmentSighash, completeCommitment } from '../../../machines/commitment/signatures.ts';
import type { OutputKind, OutputRow } from '../../../machines/onchain/output.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { SIGHASH_ALL, toWitnessSignature } from '../../../protocols/crypto/witness-signature.ts';
import { toMsat } from '../../../protocols/units.ts';
import type { Seeded } from '../../../src/devnet/testing/seeded.ts';
import { NO_GOSSIP } from '../../../src/features/audit/header.ts';
import { spendOf, type Confirmed } from './channel-truth.ts';
import { Exporter, type Draft, type Extras } from './dishonest-exporter.ts';
import { leavesOf, mutated } from './journal-forger.ts';

export type Move = (draft: Draft, exporter: Exporter, random: Seeded) => Draft;

const SECRET = new Uint8Array(32).fill(7);
export const NOWHERE = { txid: new Uint8Array(32).fill(9), outputIndex: 0 };
const KINDS: readonly OutputKind[] = [
  'to_local',
  'second_stage',
  'to_remote',
  'anchor',
  'htlc',
  'no_output',
  'revoked_to_local',
  'revoked_htlc',
  'revoked_second_stage',
];
const BLANK: OutputRow = {
  kind: 'no_output',
  state: 'resolved',
  outpoint: undefined,
  amountSat: 0n,
  witnessScript: new Uint8Array(),
  csvDelay: 0,
  blockHeight: 1,
  htlc: undefined,
  paymentPreimage: undefined,
  parent: undefined,
  spend: undefined,
};

export const inTurn =
  (...moves: Move[]): Move =>
  (draft, exporter, random) =>
    moves.reduce((forged, move) => move(forged, exporter, random), draft);

export const withData =
  (change: (data: ChannelData, exporter: Exporter, random: Seeded) => Partial<ChannelData>): Move =>
  (draft, exporter, random) => ({ ...draft, data: { ...draft.data, ...change(draft.data, exporter, random) } });

export const withExtras =
  (change: (exporter: Exporter) => Partial<Extras>): Move =>
  (draft, exporter) => ({ ...draft, extras: { ...draft.extras, ...change(exporter) } });

export const withRows = (change: (row: OutputRow, random: Seeded) => OutputRow | OutputRow[]): Move =>
  withData(({ outputs }, _, random) => ({ outputs: outputs.flatMap((row) => change(row, random)) }));

/** Changes each row of these kinds. */
export const editRows = (kinds: RegExp, change: (row: OutputRow) => Partial<OutputRow>): Move =>
  withRows((row) => (kinds.test(row.kind) ? { ...row, ...change(row) } : row));

export const dropRows = (kinds: RegExp): Move => withRows((row) => (kinds.test(row.kind) ? [] : row));

export const addRow = (row: Partial<OutputRow>): Move =>
  withData(({ outputs }) => ({ outputs: [...outputs, { ...BLANK, ...row }] }));

const anyRow = (change: (row: OutputRow, data: ChannelData, random: Seeded) => OutputRow | OutputRow[]): Move =>
  withData((data, _, random) => {
    const chosen = random.pickIfAny(data.outputs);
    return { outputs: data.outputs.flatMap((row) => (row === chosen ? change(row, data, random) : row)) };
  });

export const unattested = withExtras(() => ({ attestation: undefined }));
export const withoutRecord = withExtras(() => ({ onChain: undefined }));
export const unannounced = inTurn(
  withExtras(() => ({ gossip: NO_GOSSIP })),
  withData(() => ({ remoteAnnouncement: undefined })),
);

/** Once a commitment has confirmed, a checkpoint needs no signature of the peer, and then nothing binds its terms. */
export const unsigned: Move = (draft) => ({ ...draft, htlcs: [], data: { ...draft.data, localSignatures: undefined } });

export const recovered = inTurn(
  unsigned,
  withData(() => ({ isRecovered: true, toLocalMsat: 0n, toRemoteMsat: 0n, simpleClose: undefined })),
);

const termsOf = (side: SideParameters, { fundingPubkey }: SideParameters): SideParameters => ({
  ...side,
  fundingPubkey,
});

/** Only the funding keys stay in place, since the exporter's own must sign the header. */
export const swapSides = inTurn(
  unsigned,
  withData(({ local, remote, isOpener, toLocalMsat, toRemoteMsat }) => ({
    local: termsOf(remote!, local),
    remote: termsOf(local, remote!),
    isOpener: !isOpener,
    toLocalMsat: toRemoteMsat,
    toRemoteMsat: toLocalMsat,
  })),
);

export const swapBalances = withData(({ toLocalMsat, toRemoteMsat }) => ({
  toLocalMsat: toRemoteMsat,
  toRemoteMsat: toLocalMsat,
}));

export const swapScripts = withData(({ localShutdownScript, remoteShutdownScript }) => ({
  localShutdownScript: remoteShutdownScript ?? localShutdownScript,
  remoteShutdownScript: localShutdownScript,
  simpleClose: undefined,
}));

const numberOf = (data: ChannelData, transaction: Transaction): number =>
  readCommitmentNumber(basepointsOf(negotiated(data)), transaction) ?? 0;

/** Says whose commitment closed the channel. `own` takes the exporter's own point or secret of that number. */
export const closedBy = (owner: 'local' | 'remote', key: 'kept' | 'own' | 'ownSecret' | 'inventedSecret'): Move =>
  withData((data, { end }) => {
    const transaction = Transaction.fromBuffer(data.fundingSpend!.transaction);
    const commitmentNumber = numberOf(data, transaction);
    const own = end.signer.channel(0).perCommitmentSecret(commitmentNumber, commitmentNumber + 1);
    const secret = key === 'inventedSecret' ? SECRET : own;
    const perCommitmentPoint = key === 'kept' ? data.ending?.perCommitmentPoint : secp256k1.publicKey(secret);
    const perCommitmentSecret = key.endsWith('Secret') ? secret : undefined;
    return {
      ending: { txid: transaction.getHash(), owner, commitmentNumber, perCommitmentPoint, perCommitmentSecret },
    };
  });

/** Tells the peer's revoked commitment as an ordinary force close. */
export const hidePenalty = inTurn(
  closedBy('remote', 'kept'),
  dropRows(/revoked_(to_local|second_stage)/),
  editRows(/revoked_htlc/, () => ({ kind: 'htlc' })),
);

/** Lists every output of the closing transaction whose script a spend has revealed, under the kind that `kindOf` says. */
export const relisted = (kindOf: (kind: string) => Partial<OutputRow> | undefined): Move =>
  withData(({ outputs }, { channel: { history, truth }, scenario }) => {
    const { built } = history.commitments.get(truth.close!.transaction.getId())!;
    const rows = built.outputs.flatMap(({ kind, index: outputIndex, amountSat, witnessScript }): OutputRow[] => {
      const row = kindOf(kind);
      const spend = spendOf(scenario.chain, built.txid, outputIndex);
      const spent = spend && ({ txid: spend.transaction.getHash(), blockHeight: spend.height, by: 'us' } as const);
      const outpoint = { txid: built.txid, outputIndex };
      return row ? [{ ...BLANK, outpoint, amountSat, witnessScript: witnessScript!, spend: spent, ...row }] : [];
    });
    return { outputs: [...outputs, ...rows] };
  });

/** A row with a parent counts as the output of an HTLC transaction. */
export const orphan = (kind: string, row: Partial<OutputRow>): Move =>
  relisted((each) => (each === kind ? { parent: NOWHERE, ...row } : undefined));

export const closeWith =
  ({ transaction, height }: Confirmed): Move =>
  (draft, exporter) => {
    const fundingSpend = { transaction: transaction.toBuffer(), blockHeight: height };
    return exporter.closed({ ...draft, data: { ...draft.data, fundingSpend, ending: undefined, outputs: [] } });
  };

/** Goes back to the first state on the funding output that a splice spends, and calls that splice the close. */
export const spliceAsClose =
  (place: number): Move =>
  (_, exporter, random) => {
    const base = exporter.checkpoints.find(({ event: { snapshot } }) => {
      const { formerFundings = [], splices } = snapshot.data;
      return snapshot.value.lifecycle === 'normal' && formerFundings.length === place && splices === undefined;
    });
    return closeWith(exporter.channel.truth.splices[place]!)(exporter.draft(base), exporter, random);
  };

/** Passes the closing transaction off as a cooperative close, by naming its outputs as shutdown scripts. */
export const asCooperative = withData(({ fundingSpend, localShutdownScript }) => ({
  ending: undefined,
  outputs: [],
  remoteShutdownScript: localShutdownScript,
  simpleClose: { formerScripts: Transaction.fromBuffer(fundingSpend!.transaction).outs.map(({ script }) => script) },
}));

/** Returns the last checkpoint in which the commitment on chain was the exporter's current one. */
function unrevoked(exporter: Exporter): Draft['base'] {
  const number = numberOf(exporter.draft().data, exporter.channel.truth.close!.transaction);
  const isThen = ({ localCommitmentNumber, fundingSpend }: ChannelData): boolean =>
    localCommitmentNumber === number && fundingSpend === undefined;
  return exporter.checkpoints.findLast(({ event }) => isThen(event.snapshot.data))!;
}

export const beforeRevocation: Move = (_, exporter) => exporter.rewound(unrevoked(exporter));

export const fromOpening: Move = (draft) => ({ ...draft, isWhole: true });

function realClose({ channel: { truth } }: Exporter) {
  const { transaction, height: blockHeight } = truth.close!;
  return { type: 'fundingSpent', transaction: transaction.toBuffer(), blockHeight, depth: 1 } as const;
}

/** Omits the entries from the revocation up to the close. */
export const skipRevocation: Move = (_, exporter) => ({
  ...exporter.draft(unrevoked(exporter)),
  events: [realClose(exporter)],
  isWhole: true,
});

/** Replaces the peer's request for a cooperative close by one of the exporter. */
export const ownCloseRequest: Move = ({ data: { remoteShutdownScript } }, exporter) => {
  const draft = exporter.draft(
    exporter.checkpoints.findLast(({ event }) => event.snapshot.value.lifecycle === 'normal'),
  );
  const request = { type: 'close', scriptpubkey: undefined, feeratePerKw: 1_000 } as const;
  return { ...draft, data: { ...draft.data, remoteShutdownScript }, events: [request, realClose(exporter)] };
};

export const firstState: Move = (_, exporter) =>
  exporter.draft(exporter.checkpoints.find(({ event }) => event.snapshot.value.lifecycle === 'normal'));

function ownCommitment({ data, htlcs }: Draft, { end }: Exporter) {
  const point = (number: number): Uint8Array => end.signer.channel(0).perCommitmentPoint(number);
  const { parameters, commitmentNumber, keys, spec } = localCommitment(
    negotiated(data),
    { rows: () => htlcs },
    point,
    'latest',
  );
  return buildCommitment(parameters, commitmentNumber, keys, spec);
}

/** Completes the draft's own commitment, and says that it confirmed. */
export const ownCommitmentConfirmed: Move = (draft, exporter) => {
  const built = ownCommitment(draft, exporter);
  const own = exporter.end.signer.channel(0).signLocalCommitment(commitmentSighash(built), built.commitmentNumber, 0);
  const transaction = completeCommitment(built, own, draft.data.localSignatures!.signature).toBuffer();
  const blockHeight = exporter.channel.truth.close?.height ?? exporter.scenario.tipHeight;
  return { ...draft, events: [{ type: 'fundingSpent', transaction, blockHeight, depth: 1 }] };
};

const asFormer = (data: ChannelData, changeSat: bigint, peersChangeSat = 0n) => ({
  funding: data.funding!,
  fundingSatoshis: data.fundingSatoshis,
  remoteFundingPubkey: data.remote!.fundingPubkey,
  shortChannelId: undefined,
  lastRemoteCommitmentNumber: 0,
  localReserveSatoshis: data.local.channelReserveSatoshis,
  remoteReserveSatoshis: data.remote!.channelReserveSatoshis,
  localContributionSat: changeSat,
  remoteContributionSat: peersChangeSat,
  localFeeSat: 0n,
});

/** Invents a splice to a funding key of the exporter's, with which it signs a commitment in the peer's name. */
export const inventedFundingKey: Move = (draft, exporter) => {
  const { data } = draft;
  const spliced = {
    ...data,
    formerFundings: [...(data.formerFundings ?? []), asFormer(data, 200_000n, -200_000n)],
    funding: NOWHERE,
    toLocalMsat: data.toLocalMsat + toMsat(200_000n),
    toRemoteMsat: data.toRemoteMsat - toMsat(200_000n),
    remote: { ...data.remote!, fundingPubkey: secp256k1.publicKey(SECRET) },
  };
  const signature = secp256k1.sign(commitmentSighash(ownCommitment({ ...draft, data: spliced }, exporter)), SECRET);
  const localSignatures = { signature, htlcSignatures: [] };
  return { ...draft, data: { ...spliced, localSignatures }, extras: { ...draft.extras, gossip: NO_GOSSIP } };
};

/** Invents a splice that leads back to the same funding output. */
export const inventedSplice = inTurn(
  withoutRecord,
  withData((data) => ({ formerFundings: [...(data.formerFundings ?? []), asFormer(data, 100_000n, -100_000n)] })),
);

/** Invents a splice out of 1,000,000 sat right after the opening, which was that much larger. */
export const largerOpening = inTurn(
  withoutRecord,
  withData((data) => ({ formerFundings: [{ ...asFormer(data, -1_000_000n), fundingSatoshis: 2_000_000n }] })),
);

/** Invents a splice to an output of the capacity in the chain's last or last but one such transaction. */
export const splicedTo = (place: -1 | -2): Move =>
  inTurn(
    firstState,
    recovered,
    withoutRecord,
    withData((data, { scenario }) => {
      const indexIn = ({ transaction }: Confirmed): number =>
        transaction.outs.findIndex(({ value }) => value === data.fundingSatoshis);
      const target = scenario.chain.filter((each) => indexIn(each) !== -1).at(place)!;
      return {
        formerFundings: [asFormer(data, 0n)],
        funding: { txid: target.transaction.getHash(), outputIndex: indexIn(target) },
        confirmation: { ...data.confirmation!, blockHeight: target.height },
      };
    }),
  );

export const shiftContributions = withData(({ formerFundings }) => ({
  formerFundings: formerFundings?.map((each) => ({
    ...each,
    localContributionSat: each.remoteContributionSat,
    remoteContributionSat: each.localContributionSat,
  })),
}));

const secondChannel = ({ scenario, name }: Exporter): Exporter => new Exporter(scenario, name, scenario.channels[1]);

export const othersAttestation = withExtras((exporter) => ({
  attestation: secondChannel(exporter).extras.attestation,
}));

/** Says that a splice led from this channel to another announced one with the same peer, and tells that one's state. */
export const intoOtherChannel: Move = ({ data }, exporter) => {
  const second = secondChannel(exporter);
  const other = second.draft();
  const forged = { ...other.data, channelId: data.channelId, formerFundings: [asFormer(data, 0n)] };
  return { ...other, data: forged, extras: { gossip: second.extras.gossip } };
};

/** Changes the transactions in the file's blocks. */
export const withTransactions =
  (change: (transaction: Transaction, random: Seeded) => Transaction | []): Move =>
  (draft, _, random) => ({
    ...draft,
    events: draft.events.map((event) => {
      if (event.type !== 'blockConnected') return event;
      const changed = (event.transactions ?? []).flatMap((bytes) => change(Transaction.fromBuffer(bytes), random));
      return { ...event, transactions: changed.map((each) => each.toBuffer()) };
    }),
  });

/** Replaces the sweep of the exporter's `to_remote` output by one that it never broadcast, with this negative fee. */
export const inventedSweep =
  (extraSat: bigint): Move =>
  (draft, exporter, random) => {
    const { outpoint, amountSat, witnessScript } = draft.data.outputs.find(({ kind }) => kind === 'to_remote')!;
    const sweep = new Transaction();
    sweep.version = 2;
    sweep.addInput(outpoint!.txid, outpoint!.outputIndex, 1);
    sweep.addOutput(draft.data.localShutdownScript, amountSat + extraSat);
    const hash = sweep.hashForWitnessV0(0, witnessScript, amountSat, SIGHASH_ALL);
    const signature = exporter.end.signer.channel(0).signToRemote(hash);
    sweep.setWitness(0, [toWitnessSignature(signature, SIGHASH_ALL), witnessScript]);
    const block = {
      type: 'blockConnected',
      height: exporter.scenario.tipHeight,
      transactions: [sweep.toBuffer()],
    } as const;
    const move = editRows(/to_remote/, ({ spend }) => ({ spend: { ...spend!, txid: sweep.getHash() } }));
    return move({ ...draft, events: [...draft.events, block] }, exporter, random);
  };

export const closeHeight = (height: (real: number) => number): Move =>
  withData(({ fundingSpend }) => ({
    fundingSpend: fundingSpend && { ...fundingSpend, blockHeight: height(fundingSpend.blockHeight) },
  }));

export const otherSpender = ({ spend }: OutputRow): Partial<OutputRow> => ({
  spend: spend && { ...spend, by: spend.by === 'us' ? 'peer' : 'us' },
});

export const otherLeafOf = <Value>(value: Value, random: Seeded): Value =>
  mutated(value, random.pick(leavesOf(value)), random) as Value;

const TRIMMED = { direction: 'offered', id: 9n, amountMsat: 300_000n, paymentHash: SECRET, cltvExpiry: 500 } as const;
export const inventedDust = addRow({ amountSat: 300n, htlc: TRIMMED });

/** The moves of the seeded search. One that does not fit a draft throws, and is skipped. */
export const MOVES: Readonly<Record<string, Move>> = {
  unattested,
  unannounced,
  unsigned,
  recovered,
  swapSides,
  swapBalances,
  swapScripts,
  spliceInAsClose: spliceAsClose(0),
  spliceOutAsClose: spliceAsClose(1),
  asCooperative,
  beforeRevocation,
  ownCommitmentConfirmed,
  inventedFundingKey,
  inventedSplice,
  largerOpening,
  splicedTo: splicedTo(-1),
  skipRevocation,
  ownCloseRequest,
  shiftContributions,
  inventedDust,
  inventedSweep: inventedSweep(-5_000n),
  othersAttestation,
  intoOtherChannel,
  rewound: (_, exporter, random) => exporter.rewound(random.pick(exporter.checkpoints)),
  realClose: (draft, exporter, random) => closeWith(exporter.channel.truth.close!)(draft, exporter, random),
  closedBy: (draft, exporter, random) =>
    closedBy(random.pick(['local', 'remote']), random.pick(['kept', 'own', 'ownSecret', 'inventedSecret']))(
      draft,
      exporter,
      random,
    ),
  closeHeight: (draft, exporter, random) =>
    closeHeight((real) => random.pick([0, real - 1, real + 1, 10_000]))(draft, exporter, random),
  otherState: (draft, exporter, random) => ({
    ...draft,
    value: random.pick(exporter.checkpoints).event.snapshot.value,
  }),
  fieldOfOtherState: withData((_, { checkpoints }, random) =>
    Object.fromEntries([random.pick(Object.entries(random.pick(checkpoints).event.snapshot.data))]),
  ),
  dropField: withData((data, _, random) => ({ [random.pick(Object.keys(data))]: undefined })),
  dataLeaf: withData((data, _, random) => otherLeafOf(data, random)),
  endingLeaf: withData(({ ending }, _, random) => ({ ending: otherLeafOf(ending, random) })),
  headerLeaf: (draft, _, random) => ({ ...draft, extras: otherLeafOf(draft.extras, random) }),
  withoutRecord,
  byTower: (draft) => {
    const towerPenalties = draft.data.outputs.flatMap(({ spend }) => (spend ? [spend.txid] : []));
    const notes = { localAlias: undefined, remoteAlias: undefined, towerPenalties };
    return { ...draft, extras: { ...draft.extras, notes } };
  },
  dropTransactions: withTransactions((transaction, random) => (random.chance(25) ? [] : transaction)),
  rowLeaf: anyRow((row, _, random) => otherLeafOf(row, random)),
  rowKind: anyRow((row, _, random) => ({ ...row, kind: random.pick(KINDS) })),
  rowSpender: anyRow((row) => ({ ...row, ...otherSpender(row) })),
  rowUnspent: anyRow((row) => ({ ...row, spend: undefined })),
  dropRow: anyRow(() => []),
  dropRowField: anyRow((row, _, random) => ({
    ...row,
    [random.pick(['outpoint', 'htlc', 'paymentPreimage', 'parent'])]: undefined,
  })),
  fieldOfOtherRow: anyRow((row, { outputs }, random) => ({
    ...row,
    ...Object.fromEntries([random.pick(Object.entries(random.pick(outputs)))]),
  })),
  copyRow: anyRow((row, { outputs }, random) => [
    row,
    {
      ...row,
      kind: random.pick(KINDS),
      parent: random.pick([undefined, NOWHERE, random.pick(outputs).outpoint]),
      ...random.pick([{}, { spend: undefined }, { spend: undefined, htlc: undefined }, otherSpender(row)]),
    },
  ]),
  blankRow: (draft, exporter, random) =>
    addRow({ kind: random.pick(KINDS), amountSat: random.pick([0n, 300n, 5_000_000n]) })(draft, exporter, random),
  peersOutput: (draft, exporter, random) =>
    orphan(random.pick(['to_local', 'to_remote']), {
      kind: random.pick(KINDS),
      ...(random.chance(50) && { parent: undefined }),
    })(draft, exporter, random),
};
