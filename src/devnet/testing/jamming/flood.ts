import { integer } from '../../../api/fields.ts';
import { amount, fields, nodeName } from '../../topology/fields.ts';
import { anyTwo, stepKind } from '../scenarios/step.ts';
import { FLOOD_LABEL } from './toll.ts';

/** This step of a scenario sends a jammer's payments. The report tells them from honest ones by their label. */
export const floodStep = stepKind({
  schema: fields('a flood', { from: nodeName, to: nodeName, amountMsat: amount('msat', 1n), count: integer(1, 1_000) }),
  draw: (dice) => ({ ...anyTwo(dice), amountMsat: 1_000, count: dice.random.between(5, 20) }),
  isUnattended: true,
  run(stage, { from, to, amountMsat, count }) {
    const payment = { nodeId: stage.mesh.node(to).nodeId, amountMsat, label: FLOOD_LABEL };
    return Promise.all(Array.from({ length: count }, () => stage.api(from).keysend(payment)));
  },
});
