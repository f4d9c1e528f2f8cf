/** Lists every call. The names come from the contracts, so a new method is measured, or reported as not made. */
import { contract, methodNames } from '../../../src/features/all/contract.ts';
import { calls } from '../../../src/features/lnd/calls.ts';
import type { Plan } from './fixtures.ts';
import { INPUTS } from './inputs.ts';
import { LND_INPUTS } from './lnd-inputs.ts';
import type { Scene } from './scene.ts';

export interface Job {
  readonly name: string;
  /** Does the unmeasured preparation, and returns the call. Throws if the call cannot be made. */
  prepare(scene: Scene): Promise<() => Promise<void>>;
}

function job(name: string, plan: Plan, call: (scene: Scene, input: object | undefined) => Promise<void>): Job {
  return {
    name,
    async prepare(scene) {
      if (typeof plan === 'string') throw new Error(plan);
      const input = await plan(scene);
      return () => call(scene, input);
    },
  };
}

/** In the API's JSON, amounts are strings. */
const jsonOf = (input: unknown): unknown =>
  JSON.parse(JSON.stringify(input, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value)));

const own = methodNames.map((name) => {
  const { input, example } = contract[name];
  const plan = INPUTS[name] ?? (() => (input.safeParse({}).success ? {} : example.input));
  return job(name, plan, (scene, json) => scene.call(name, jsonOf(json)));
});

const ofLnd = calls.flatMap((served) => {
  const { parent, name: method, methodKind } = served.method;
  const name = `${parent.name}.${method}`;
  const plan = LND_INPUTS[name] ?? (() => ({}));
  const grpc = job(name, plan, (scene, request) => scene.callLnd(served, request, false));
  if (methodKind !== 'unary' || !served.route.startsWith('GET')) return [grpc];
  return [grpc, job(`${name} (REST)`, plan, (scene, request) => scene.callLnd(served, request, true))];
});

const metrics: Job = { name: '/metrics', prepare: async (scene) => () => scene.scrape() };

export const JOBS: readonly Job[] = [...own, metrics, ...ofLnd];
