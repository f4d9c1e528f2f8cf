/** These steps change what lies between the nodes: links and chain. They are the mesh's own commands. */
import { integer } from '../../../../api/fields.ts';
import { faucetInput, feesInput, mineInput, reorgInput } from '../../../cluster/chain/inputs.ts';
import { cutInput, linkInput, mendInput, partitionInput } from '../../../link-shaping/inputs.ts';
import { profileNames } from '../../../link-shaping/shape.ts';
import { fields } from '../../../topology/fields.ts';
import { anyEarlier, anyNode, anyPeers, stepKind } from '../step.ts';

export const worldFaultSteps = {
  cut: stepKind({
    schema: cutInput,
    draw: anyPeers,
    run: ({ mesh }, { a, b, oneWay = false }) => mesh.cut(a, b, { oneWay }),
  }),
  mend: stepKind({
    schema: mendInput,
    draw: (dice) => {
      const { a, b } = anyEarlier(dice, 'cut') ?? anyPeers(dice);
      return { a: String(a), b: String(b) };
    },
    run: ({ mesh }, { a, b }) => mesh.mend(a, b),
  }),
  flap: stepKind({
    schema: mendInput,
    draw: anyPeers,
    needsOneProcess: true,
    run: ({ mesh }, { a, b }) => Promise.all([mesh.cut(a, b), mesh.mend(a, b)]),
  }),
  partition: stepKind({
    schema: partitionInput,
    draw: ({ random, nodes }) => ({ groups: [random.shuffled(nodes).slice(0, random.between(1, nodes.length - 1))] }),
    run: ({ mesh }, { groups }) => mesh.partition(...groups),
  }),
  heal: stepKind({ schema: fields('a healing', {}), run: ({ mesh }) => mesh.heal() }),
  link: stepKind({
    schema: linkInput,
    draw: (dice) => ({ ...anyPeers(dice), profile: dice.random.pick(profileNames) }),
    run: ({ mesh }, { a, b, ...shape }) => mesh.link(a, b, shape),
  }),
  mine: stepKind({ schema: mineInput, draw: () => ({ blocks: 1 }), run: ({ mesh }, { blocks }) => mesh.mine(blocks) }),
  reorg: stepKind({
    schema: reorgInput,
    draw: ({ random }) => ({ depth: random.between(1, 2) }),
    run: ({ mesh }, { depth }) => mesh.reorg(depth),
  }),
  fees: stepKind({
    schema: feesInput,
    draw: ({ random }) => {
      const feerate = random.pick([1_000, 2_500, 5_000, 12_000]);
      return random.pick([{}, { miners: feerate }, { estimate: feerate }, { miners: feerate, estimate: feerate }]);
    },
    run: ({ mesh }, feerates) => mesh.fees(feerates),
  }),
  withhold: stepKind({
    schema: fields('a withheld transaction', { position: integer(0, 1_000), blocks: integer(1, 1_000) }),
    draw: ({ random }) => ({ position: random.between(0, 3), blocks: random.between(1, 6) }),
    async run({ mesh }, { position, blocks }) {
      const { mempool } = await mesh.chain();
      const waiting = mempool[position % mempool.length];
      if (waiting !== undefined) await mesh.withhold(waiting.txid, blocks);
    },
  }),
  faucet: stepKind({
    schema: faucetInput,
    draw: (dice) => ({ to: anyNode(dice).node, amountSat: dice.random.between(1_000, 2_000_000), confirm: false }),
    run: ({ mesh }, { to, amountSat, confirm }) => mesh.faucet(to, amountSat, { confirm }),
  }),
};
