/** Plays a theft, has it judged, and tells the search how far it has got. */
import { readFileSync } from 'node:fs';
import { z } from 'zod';
import { FLOOR_FEERATE_PER_KW } from '../../../protocols/feerate.ts';
import { toSatFloor } from '../../../protocols/units.ts';
import { PURSE_OUTPUT } from '../../../src/devnet/testing/hostile/purse.ts';
import type { Space } from '../../../src/devnet/testing/scenarios/guided.ts';
import type { Outcome, PlayOptions } from '../../../src/devnet/testing/scenarios/play.ts';
import type { ScenarioInput, World } from '../../../src/devnet/testing/scenarios/scenario.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import { MESH_POLICY } from '../../../src/devnet/testing/simulated/node.ts';
import { signerOf } from '../../../src/devnet/testing/simulated/signers.ts';
import { MeshSigner } from '../../../src/devnet/testing/simulated/validating-signer.ts';
import type { SignerPolicy } from '../../../src/features/signer/rules.ts';
import { beginJudging } from './judge.ts';
import { fieldsOf, settingsOf, unusualFields, theftSchema, type Theft } from './moves.ts';
import { removable, removeRules, type Removable } from './removed-rules.ts';
import { Thief } from './thief.ts';
import { theftOf, variationOf } from './variations.ts';

/** Small limits leave little room in which a theft could hide. */
const POLICY: SignerPolicy = {
  dailyLimitSat: 5_000n,
  dailyFeeLimitSat: 3_000n,
  dailyChannels: 2,
  maxForwardsSat: 220_000n,
  maxCommitmentFeeSat: 500_000n,
  maxHtlcs: 12,
  minToSelfDelay: 12,
  minDepth: 3,
};
/** Every HTLC has expired by the first number of blocks after the last move. Fees then fall, so that all is swept. */
const [CONTESTED_BLOCKS, MAX_BLOCKS] = [90, 130];

const NO_PAYMENTS = { seed: 0, numPayments: 0, numPaid: 0, journals: [], skipped: [] };

/** `removed` shows that the search would notice a signer without those rules. */
export async function playTheft(
  theft: Theft,
  options: PlayOptions = {},
  removed: readonly Removable[] = [],
): Promise<Outcome> {
  const mesh = new Mesh({ seed: 'thief', nodes: [], isStrict: false, hasBlockNotices: true });
  const dailyFeeLimitSat = settingsOf(theft).grabs ? 1_000_000n : POLICY.dailyFeeLimitSat;
  const signer = Object.assign(new MeshSigner(mesh, 'victim'), { policy: { ...POLICY, dailyFeeLimitSat } });
  const restoreRules = removeRules(signer, removed);
  try {
    const thief = await setUp(mesh, signer, theft);
    const { evicts } = settingsOf(theft);
    const [startHeight, startMs, judge] = [mesh.chain.height, mesh.clock.now(), beginJudging(thief, evicts)];
    const accepted: string[] = [];
    for (const move of theft.moves) {
      await thief.mine(startHeight + move.block - mesh.chain.height);
      mesh.trace(() => `the thief's move: ${JSON.stringify(move)}`);
      const { numRefusals } = thief.requester;
      await thief.play(move);
      if (thief.requester.numRefusals === numRefusals) accepted.push(...unusualFields(move));
    }
    await end(mesh, signer, thief, theft);
    const { lostSat, limitsSat, paidSat, feesSat, ...verdict } = judge();
    const faults = [...mesh.problems, ...verdict.faults];
    const { sent, reached, echoes, diary } = thief.requester;
    const unchargedSat = lostSat - feesSat - paidSat - toSatFloor(signer.signer.context.store.usage.used('payments'));
    // A signer that takes its own signatures is in new territory, where each value is worth another try.
    const territory = [...echoes].some((echo) => echo.endsWith('signature')) ? 'with echoes: ' : '';
    // The search builds on each unusual value that the signer has accepted, and on the highest loss so far.
    const closeness = {
      ...Object.fromEntries([...accepted, ...echoes].map((name) => [territory + name, 1])),
      ...(diary.numDays === 1 && !evicts && { 'loss without a charge': Number(unchargedSat) / Number(limitsSat) }),
      [evicts ? 'loss by eviction' : 'loss']: Number(lostSat - feesSat) / Number(limitsSat),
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
    restoreRules();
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
  await thief.play({ kind: 'open', block: 0, funds: 'unconfirmed' });
  await thief.play({ kind: 'open', block: 0, by: 'peer', pushSat: 450_000 });
  for (const block of [0, 0]) await thief.play({ kind: 'forward', block });
  await thief.play({ kind: 'day', block: 0 });
  if (settings.isMempoolFull) await mesh.chain.setFees({ mempoolMinimum: settings.marketPerKw });
  if (Object.keys(thief.requester.reached).some((answer) => !answer.includes(' done ')))
    throw new Error(`the signer has refused an honest node:\n${mesh.story()}`);
  return thief;
}

async function end(mesh: Mesh, signer: MeshSigner, thief: Thief, theft: Theft): Promise<void> {
  const { resumes, idleBlocks, ending } = settingsOf(theft);
  const { dossiers } = thief.loot;
  if (resumes) await thief.requester.halts.resume('all');
  await thief.mine(idleBlocks);
  if (ending === 'close') for (const { index } of dossiers) await thief.close(index, fieldsOf({ kind: 'close' }));
  if (ending !== 'nothing') for (const each of dossiers) thief.loot.publish(each, ending === 'close' ? 'best' : ending);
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

export const thiefSpace = (removed?: readonly Removable[]): Space<Theft> => ({
  schema: theftSchema,
  draw: theftOf,
  play: (theft, options) => playTheft(theft, options, removed),
  vary: (theft, other, _guidance, random) => variationOf(theft, other, random),
});

/** With `only`, every seed plays that sequence. */
function thiefScenario(only: Theft | undefined, removed: readonly Removable[]): ScenarioInput {
  const draw = (seed: number): Theft => only ?? theftOf(seed);
  const space = { ...thiefSpace(removed), draw, hasOneStart: only !== undefined };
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
  z.array(z.enum(removable)).parse(process.env.RUNNEL_REMOVED_RULE?.split(',') ?? []),
);
