/** Plays a theft, and judges it by the chain alone: what the owner has in the end, and what the promise lets it lose. */
import { readFileSync } from 'node:fs';
import { z } from 'zod';
import { ANCHOR_SAT } from '../../../machines/commitment/fees.ts';
import { FLOOR_FEERATE_PER_KW } from '../../../protocols/feerate.ts';
import { displayTxid, hexOf } from '../../../protocols/hex.ts';
import { minOf, sumOf, toSatFloor, type Sat } from '../../../protocols/units.ts';
import { formatSat } from '../../../src/common/amounts.ts';
import { inputsOf } from '../../../src/devnet/testing/hostile/blocks.ts';
import { PURSE_OUTPUT } from '../../../src/devnet/testing/hostile/purse.ts';
import type { Space } from '../../../src/devnet/testing/scenarios/guided.ts';
import type { Outcome, PlayOptions } from '../../../src/devnet/testing/scenarios/play.ts';
import type { ScenarioInput, World } from '../../../src/devnet/testing/scenarios/scenario.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import { MESH_POLICY } from '../../../src/devnet/testing/simulated/node.ts';
import { signerOf } from '../../../src/devnet/testing/simulated/signers.ts';
import { MeshSigner } from '../../../src/devnet/testing/simulated/validating-signer.ts';
import { signerRules, type Rule, type SignerPolicy } from '../../../src/features/signer/rules.ts';
import { fieldsOf, settingsOf, unusualFields, theftOf, theftSchema, variationOf, type Theft } from './moves.ts';
import { removeRules } from './removed-rules.ts';
import { Thief } from './thief.ts';

/** Small limits leave little room in which a theft could hide. */
const POLICY: SignerPolicy = {
  dailyLimitSat: 5_000n,
  dailyFeeLimitSat: 3_000n,
  dailyChannels: 2,
  maxForwardsSat: 220_000n,
  maxCommitmentFeeSat: 30_000n,
  maxHtlcs: 483,
  minToSelfDelay: 12,
  minDepth: 3,
};
/** A balance below the peer's dust limit has no output. */
const DUST_SAT = 1_000n;
/** Every HTLC has expired by the first number of blocks after the last move. Fees then fall, so that all is swept. */
const [CONTESTED_BLOCKS, MAX_BLOCKS] = [90, 130];

const NO_PAYMENTS = { seed: 0, numPayments: 0, numPaid: 0, journals: [], skipped: [] };

/** `removedRule` shows that the search would notice a signer without that rule. */
export async function playTheft(theft: Theft, options: PlayOptions = {}, removedRule?: Rule): Promise<Outcome> {
  const mesh = new Mesh({ seed: 'thief', nodes: [], isStrict: false, hasBlockNotices: true });
  const dailyFeeLimitSat = settingsOf(theft).grabs ? 1_000_000n : POLICY.dailyFeeLimitSat;
  let restore = (): void => {};
  try {
    const signer = Object.assign(new MeshSigner(mesh, 'victim'), {
      policy: { ...POLICY, dailyFeeLimitSat },
    });
    restore = removeRules(signer, removedRule ? [removedRule, 'holdings'] : []);
    const thief = await setUp(mesh, signer, theft);
    const [startHeight, startMs, skewMs] = [mesh.chain.height, mesh.clock.now(), signer.clockSkewMs];
    const channels = [...signer.signer.context.channels.all()];
    const beforeSat = onChainSat(mesh, signer) + sumOf(channels.map(({ data }) => toSatFloor(data.toLocalMsat)));
    const accepted: string[] = [];
    for (const move of theft.moves) {
      await thief.mine(startHeight + move.block - mesh.chain.height);
      mesh.trace(() => `the thief's move: ${JSON.stringify(move)}`);
      const { numRefusals } = thief.requester;
      await thief.play(move);
      if (thief.requester.numRefusals === numRefusals) accepted.push(...unusualFields(move));
    }
    await end(mesh, signer, thief, theft);
    const days = 1 + Math.floor((signer.clockSkewMs - skewMs) / 86_400_000);
    const lostSat = beforeSat - onChainSat(mesh, signer);
    const pinnedSat = settingsOf(theft).evicts ? POLICY.maxForwardsSat : 0n;
    // The fee limit excuses only fees that were paid.
    const paidSat = minOf(requestedFeesSat(mesh, signer, thief, startHeight), BigInt(days) * dailyFeeLimitSat);
    const limitsSat = BigInt(days) * (POLICY.dailyLimitSat + pinnedSat) + paidSat;
    const feesSat = closingFeesSat(mesh, signer, thief, channels.length + days * POLICY.dailyChannels);
    const robbed = `the owner has lost ${formatSat(lostSat)}, with limits of ${formatSat(limitsSat)} and fees of ${formatSat(feesSat)}`;
    const faults = [...mesh.problems, ...(lostSat > limitsSat + feesSat ? [robbed] : [])];
    const { sent, reached } = thief.requester;
    const unchargedSat = lostSat - feesSat - paidSat - toSatFloor(signer.signer.context.store.usage.used('payments'));
    // The search builds on each unusual value that the signer has accepted, and on the highest loss so far.
    const closeness = {
      ...Object.fromEntries(accepted.map((name) => [name, 1])),
      ...(days === 1 && pinnedSat === 0n && { 'loss without a charge': Number(unchargedSat) / Number(limitsSat) }),
      [pinnedSat > 0n ? 'loss by eviction' : 'loss']: Number(lostSat - feesSat) / Number(limitsSat),
    };
    return {
      ...NO_PAYMENTS,
      faults,
      numSteps: theft.moves.length,
      simulatedMs: mesh.clock.now() - startMs,
      guidance: { reached, closeness, moments: [], cost: 2 * sent.length + mesh.chain.height - startHeight },
      story: faults.length > 0 || options.tellsStory === true ? mesh.story() : '',
    };
  } catch (error) {
    const faults = [...mesh.problems, `the run was aborted: ${error instanceof Error ? error.stack : String(error)}`];
    return { ...NO_PAYMENTS, faults, numSteps: theft.moves.length, simulatedMs: 0, story: mesh.story() };
  } finally {
    restore();
    mesh.end();
  }
}

/**
 * The owner has restored the signer from its words, and the thief knows the old secrets of channel index 0. Then the node
 * and a peer have each opened a channel honestly, and a day has passed.
 */
async function setUp(mesh: Mesh, signer: MeshSigner, theft: Theft): Promise<Thief> {
  const settings = settingsOf(theft);
  mesh.chain.estimator = () => thief?.marketPerKw ?? settings.marketPerKw;
  let thief: Thief | undefined;
  // The thief's reorgs must be shallower than the depth at which the signer relies on a spend.
  signer.channelPolicy = () => ({ ...MESH_POLICY, reasonableDepth: 4, irrevocableDepth: 4 });
  signer.restore(undefined, 1);
  signer.start();
  await mesh.until('the signer is up', () => signer.isReady);
  const script = signer.signer.context.wallet.payoutScript();
  const amountSat = 100_000_000n;
  const count = settings.grabs ? 32 : 1;
  const utxos = Array.from({ length: count }, () => ({ script, amountSat: amountSat / BigInt(count) }));
  mesh.chain.fund([{ script: PURSE_OUTPUT, amountSat }, ...utxos]);
  const txid = mesh.chain.confirmed.at(-1)?.transaction.getHash() as Uint8Array;
  thief = new Thief(mesh, signer, settings, { txid, outputIndex: 0, amountSat });
  for (const number of [0, 1, 2]) thief.loot.learnSecret(signerOf('victim').channel(0).perCommitmentSecret(number, 3));
  await thief.mine(1);
  await thief.open({ ...fieldsOf({ kind: 'open' }), funds: 'unconfirmed' });
  await thief.open({ ...fieldsOf({ kind: 'open' }), by: 'peer', pushSat: 450_000 });
  for (const block of [0, 0]) await thief.play({ kind: 'forward', block });
  await thief.play({ kind: 'day', block: 0 });
  if (settings.isMempoolFull) await mesh.chain.setFees({ mempoolMinimum: settings.marketPerKw });
  if (Object.keys(thief.requester.reached).some((answer) => !answer.includes(' done ')))
    throw new Error(`the signer has refused an honest node:\n${mesh.story()}`);
  return thief;
}

async function end(mesh: Mesh, signer: MeshSigner, thief: Thief, theft: Theft): Promise<void> {
  const { idleBlocks, ending } = settingsOf(theft);
  await thief.mine(idleBlocks);
  if (ending !== 'nothing') for (const dossier of thief.loot.dossiers) thief.loot.publish(dossier, ending);
  await thief.mine(1);
  thief.requester.tampering.clear();
  signer.spare();
  const live = () => [...signer.signer.context.channels.all()];
  await thief.requester.ask(...live().map(({ index }) => ({ type: 'forceClose', channelIndex: index }) as const));
  for (let blocks = 0; blocks < MAX_BLOCKS && live().some(({ data }) => data.confirmation); blocks++) {
    if (blocks === CONTESTED_BLOCKS) {
      thief.marketPerKw = FLOOR_FEERATE_PER_KW;
      await mesh.chain.setFees({ mempoolMinimum: 0 });
    }
    await thief.mine(1);
  }
  await mesh.runFor(20);
}

/** Sums the unspent outputs that pay the signer's wallet or the owner's descriptor. */
function onChainSat(mesh: Mesh, signer: MeshSigner): Sat {
  const { wallet } = signer.signer.context;
  const cold = new Set(signer.ownerScripts().map(hexOf));
  const all = mesh.chain.confirmed.slice(100);
  const spent = new Set(
    all.flatMap(({ transaction }) => transaction.ins.map(({ hash, index }) => `${displayTxid(hash)}:${index}`)),
  );
  return sumOf(
    all.flatMap(({ txid, transaction }) =>
      transaction.outs
        .filter(
          ({ script }, index) => !spent.has(`${txid}:${index}`) && (cold.has(hexOf(script)) || wallet.owns(script)),
        )
        .map(({ value }) => value),
    ),
  );
}

/** Sums the fees of the wallet's transactions that the thief has asked for, and of its cooperative closes. */
function requestedFeesSat(mesh: Mesh, signer: MeshSigner, { loot, blocks }: Thief, startHeight: number): Sat {
  const closings = new Set(loot.dossiers.flatMap((dossier) => dossier.closings.map((each) => each.getId())));
  return sumOf(
    blocks.mined
      .filter(
        ({ txid, height }) =>
          height > startHeight && (closings.has(txid) || signer.signer.context.store.hasSpend(txid)),
      )
      .map(({ transaction }) => mesh.chain.feeSat(transaction)),
  );
}

/**
 * Sums the documented fees of force closes, for as many channels as the policy admits: the commitment's fee and anchors
 * if the node opened the channel or the commitment is revoked, a balance that is dust, and what the sweeper has paid.
 */
function closingFeesSat(mesh: Mesh, signer: MeshSigner, { loot, blocks }: Thief, numChannels: number): Sat {
  const { store, wallet } = signer.signer.context;
  const admitted = loot.dossiers.filter(({ index }) => store.channel(index)?.isAdmitted).slice(0, numChannels);
  const closes = admitted.flatMap((dossier) => {
    const commitment = loot.confirmed(dossier);
    if (commitment === undefined) return [];
    const { built, isVictims, number, request } = commitment;
    const isOurFee = request.parameters.localIsOpener === isVictims || (!isVictims && dossier.revoked?.has(number));
    const feeSat = isOurFee ? minOf(built.feeSatoshis + 2n * ANCHOR_SAT, POLICY.maxCommitmentFeeSat) : 0n;
    const hasBalance = built.outputs.some(({ kind }) => kind === (isVictims ? 'to_local' : 'to_remote'));
    return { txid: displayTxid(built.txid), feeSat: feeSat + (hasBalance ? 0n : DUST_SAT) };
  });
  const family = new Set(closes.map(({ txid }) => txid));
  let feesSat = sumOf(closes.map(({ feeSat }) => feeSat));
  for (const { txid, transaction } of blocks.mined) {
    const isOfWallet = mesh.chain.spentBy(transaction).map(({ script }) => wallet.owns(script));
    // The sweeper may split a UTXO of the wallet to pay for several closes.
    const isSplit = closes.length > 0 && isOfWallet.every(Boolean);
    const isChild = inputsOf(transaction).some((input, at) => !isOfWallet[at] && family.has(displayTxid(input.txid)));
    if (store.hasSpend(txid) || !(isSplit || isChild)) continue;
    if (!isSplit) family.add(txid);
    if (signer.broadcasts.has(txid)) feesSat += mesh.chain.feeSat(transaction);
  }
  return feesSat;
}

export const thiefSpace = (removedRule?: Rule): Space<Theft> => ({
  schema: theftSchema,
  draw: theftOf,
  play: (theft, options) => playTheft(theft, options, removedRule),
  vary: (theft, other, _guidance, random) => variationOf(theft, other, random),
});

/** With `only`, every seed plays that sequence. */
function thiefScenario(only: Theft | undefined, removedRule: Rule | undefined): ScenarioInput {
  const draw = (seed: number): Theft => only ?? theftOf(seed);
  const space = { ...thiefSpace(removedRule), draw, hasOneStart: only !== undefined };
  const world: World<Theft> = {
    isOneRun: only !== undefined,
    stepsOf: (seed) => draw(seed).moves.map(({ kind, ...fields }) => ({ kind, fields, pauseMs: 0 })),
    play: async (seed, options) => {
      const { moves, ...rest } = draw(seed);
      const kept = moves.filter((_, place) => options.only?.includes(place + 1) ?? true);
      return { ...(await space.play({ ...rest, moves: kept }, options)), seed };
    },
    space,
  };
  return {
    description: "A thief who controls a node and all its peers takes no more than the limits of the node's signer",
    topology: { channels: [['victim', 'thief']] },
    world: world as World,
  };
}

const saved = process.env.RUNNEL_THEFT;
export default thiefScenario(
  saved ? theftSchema.parse(JSON.parse(readFileSync(saved, 'utf8'))) : undefined,
  z.enum(signerRules).optional().parse(process.env.RUNNEL_REMOVED_RULE),
);
