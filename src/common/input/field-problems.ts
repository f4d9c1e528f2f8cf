import type { z } from 'zod';

export interface FieldProblem {
  readonly path: readonly PropertyKey[];
  /** The field as code would write it, and the cause: `channels[2].capacitySat: expected …`. */
  readonly text: string;
}

/** Returns what a schema found wrong. An unknown field is named itself, and not the object that has it. */
export function fieldProblems({ issues }: z.ZodError): FieldProblem[] {
  return issues.map((issue) => {
    const path = issue.code === 'unrecognized_keys' ? [...issue.path, ...issue.keys.slice(0, 1)] : issue.path;
    const field = path.map((key) => (typeof key === 'number' ? `[${key}]` : `.${String(key)}`)).join('');
    // A key comes from the input, and must not steer a terminal.
    const text = `${field.replace(/^\./, '')}${field === '' ? '' : ': '}${issue.message}`.replaceAll(/\p{Cc}/gu, '?');
    return { path, text };
  });
}
