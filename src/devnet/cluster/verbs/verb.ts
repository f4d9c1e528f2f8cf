import { InvalidArgumentError, type Argument, type Option } from 'commander';
import { thousandsProblem } from '../../../common/input/amounts.ts';
import type { ControlClient } from '../control/client.ts';

export interface ClusterCall {
  /** The arguments as they were typed. The control server checks them. */
  readonly args: readonly (string | undefined)[];
  readonly options: Readonly<Record<string, unknown>>;
  readonly cluster: ControlClient;
  /** Prints a line while the verb still works. With `--json` it prints nothing. */
  readonly say: (text: string) => void;
}

/** A verb of `runnel cluster`, which steers a running cluster through its control server. */
export interface ClusterVerb {
  readonly name: string;
  readonly summary: string;
  readonly description?: string;
  readonly example: string;
  /** The shell completes an argument named `node`, `nodes`, `node-a` or `node-b` with the cluster's nodes. */
  readonly args?: readonly Argument[];
  readonly options?: readonly Option[];
  /** Returns what to print with `--json`, and without it. Large modules are imported here, so that help is quick. */
  run(call: ClusterCall): Promise<{ readonly json: unknown; readonly text: string }>;
}

/** Returns a typed number as a number. Other text stays text, which the control server refuses with its reason. */
export const numberIn = (text: unknown): unknown =>
  typeof text === 'string' && /^\s*-?[0-9]{1,15}(\.[0-9]+)?\s*$/.test(text) && thousandsProblem(text) === undefined
    ? Number(text)
    : text;

/** Adds `policy.feePpm=500` to the fields before it, as `{ policy: { feePpm: 500 } }`. */
export function withField(text: string, before: object = {}): object {
  const [, path, typed = ''] = /^([A-Za-z0-9][\w-]*(?:\.[A-Za-z0-9][\w-]*)?)=(.*)$/s.exec(text) ?? [];
  if (path === undefined) throw new InvalidArgumentError('Expected a name and a value, as in the example of --help.');
  const [first = '', second] = path.split('.');
  const value = typed === 'true' || (typed !== 'false' && typed);
  const inner = new Map(Object.entries(before)).get(first) as object | undefined;
  return { ...before, [first]: second === undefined ? value : { ...inner, [second]: value } };
}
