import type { z } from 'zod';

export interface FieldProblem {
  readonly path: readonly PropertyKey[];
  /** The field as code would write it, and the cause: `channels[2].capacitySat: expected …`. */
  readonly text: string;
}

/** An unknown field is named itself, and not the object that has it. */
export const pathOf = (issue: z.core.$ZodIssue): PropertyKey[] =>
  issue.code === 'unrecognized_keys' ? [...issue.path, ...issue.keys.slice(0, 1)] : issue.path;

/** Returns what a schema found wrong. */
export function fieldProblems({ issues }: z.ZodError): FieldProblem[] {
  return issues.map((issue) => {
    const path = pathOf(issue);
    const field = path.map((key) => (typeof key === 'number' ? `[${key}]` : `.${String(key)}`)).join('');
    // A key comes from the input, and must not steer a terminal.
    const text = `${field.replace(/^\./, '')}${field === '' ? '' : ': '}${issue.message}`.replaceAll(/\p{Cc}/gu, '?');
    return { path, text };
  });
}
