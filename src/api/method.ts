import type { z } from 'zod';
import type { Hangup } from '../common/hangup.ts';
import { addIsoTimes } from './iso-times.ts';
import type { Needs } from './rights.ts';
import type { Token } from './tokens/token.ts';

/** Finds the text to be scanned in an answer that may have none. */
export interface QrSource<Output> {
  of(output: Output): string | undefined;
  /** What the user can do if there is none. */
  readonly hint: string;
}

/** Describes the verb of a method. */
export interface CliSpec<Input extends z.ZodObject, Output extends z.ZodType> {
  /** The fields that are arguments, in their order. All others are options. */
  readonly args: readonly (keyof z.output<Input> & string)[];
  /** The group and the verb within the group. This is only needed if they differ from the method's name. */
  readonly verb?: `${string} ${string}`;
  /** A text field of the input. On the command line, the user names a file that holds the text. */
  readonly readsFile?: keyof z.output<Input> & string;
  /**
   * A text field of the output. `--out <file>` writes it to a file. Without that option, only this field is printed.
   */
  readonly writesFile?: keyof z.output<Output> & string;
  /** The text field of the output that `--qr` and `--qr-file` show as a QR code, or the way to find that text. */
  readonly qr?: (keyof z.output<Output> & string) | QrSource<z.output<Output>>;
  /**
   * Options that differ from `--kebab-case-of-the-field <value>`. `<sat>` accepts decimals of a sat for an msat
   * field.
   */
  readonly flags?: Partial<Record<keyof z.output<Input> & string, string>>;
  readonly example: string;
}

/** GET and DELETE take their input from path and query, POST from path and body. */
type Route = {
  /** The path begins with `/v1/` and has `{field}` for each field of the input that is part of it. */
  readonly path: `/v1/${string}`;
  /** The size limit of the body, for a method that needs a larger one than others. */
  readonly bodyLimitBytes?: number;
} & (
  | { readonly method: 'GET' }
  | {
      readonly method: 'POST' | 'DELETE';
      /** The method changes nothing, so a client may repeat it. It is no GET since its input is large or private. */
      readonly onlyReads: boolean;
      /** A node that is not up yet refuses the method. Revoking a leaked secret must not wait for that. */
      readonly needsChain: boolean;
    }
);

export const onlyReads = ({ http }: Pick<MethodSpec, 'http'>): boolean => http.method === 'GET' || http.onlyReads;
export const needsChain = ({ http }: Pick<MethodSpec, 'http'>): boolean => http.method !== 'GET' && http.needsChain;

/** A method that spends or promises money says this to a user whose answer was lost. */
export interface Spending {
  /** Completes "it is not known whether". */
  readonly done: string;
  /** The command that shows whether it was done. A method without one pays only once, however often it is repeated. */
  readonly shownBy?: string;
  /** What the node has begun goes on after its next start. */
  readonly survivesStop?: true;
}

/**
 * Describes one method of the API. Its server route, its part of the OpenAPI description, the client's method, the
 * CLI's verb (the method's name) and the function that the node must implement (`NodeApi`) are all derived from this.
 * A field of the input that is an object is for programs, and no option of the verb.
 */
export interface MethodSpec<Input extends z.ZodObject = z.ZodObject, Output extends z.ZodType = z.ZodType> {
  /** One line that says what the method does. `runnel help --all` shows it beside the verb. */
  readonly summary: string;
  /** Further facts that a caller must know, in paragraphs. */
  readonly description?: string;
  readonly http: Route;
  /**
   * The rights that allow the method to a restricted token. `all` keeps it from all such tokens: choose this for
   * whatever changes the node, moves money on chain, or is new and not known to be safe.
   */
  readonly needs: Needs;
  /** The server holds the answer until the payment, part, refund or probe that the method starts has ended. */
  readonly waitsFor?: 'payment' | 'part' | 'refund' | 'probe';
  readonly spends?: Spending;
  /** What the method would do that a node in a browser cannot, such as 'send webhooks'. */
  readonly notInPlayground?: string;
  readonly input: Input;
  readonly output: Output;
  /** The verb. A method that only programs use has none: see `methodForPrograms`. */
  readonly cli?: CliSpec<Input, Output>;
  /** An example of input and output, as JSON. It needs no times in ISO 8601: they are added. */
  readonly example: { readonly input: z.input<Input>; readonly output: z.input<Output> };
}

/** Describes a method that is a verb too. */
export interface VerbSpec<
  Input extends z.ZodObject = z.ZodObject,
  Output extends z.ZodType = z.ZodType,
> extends MethodSpec<Input, Output> {
  readonly cli: CliSpec<Input, Output>;
}

/** A table of methods, by their names. */
export type Methods = Readonly<Record<string, Pick<MethodSpec, 'input' | 'output' | 'needs' | 'waitsFor'>>>;

/**
 * One function for each method of a table. `caller` is the restricted token that asks. It is undefined for the token
 * that may do all. `hangup` tells when nobody waits for the answer any more.
 */
export type Answers<Table extends Methods> = {
  [Name in keyof Table]: (
    input: z.output<Table[Name]['input']>,
    caller?: Token,
    hangup?: Hangup,
  ) => Promise<z.output<Table[Name]['output']>>;
};

/** Declares a method. The function also exists to infer the types. */
export function method<const Input extends z.ZodObject, const Output extends z.ZodType>(
  spec: VerbSpec<Input, Output>,
): VerbSpec<Input, Output> {
  return { ...spec, example: withIsoTimes(spec) };
}

/** Declares a method without a verb, which no person would type. */
export function methodForPrograms<const Input extends z.ZodObject, const Output extends z.ZodType>(
  spec: Omit<MethodSpec<Input, Output>, 'cli'>,
): Omit<MethodSpec<Input, Output>, 'cli'> & { readonly cli?: undefined } {
  return { ...spec, example: withIsoTimes(spec) };
}

/** Returns the example with the times in ISO 8601, which the server adds to each answer. */
function withIsoTimes<Input extends z.ZodObject, Output extends z.ZodType>({
  output,
  example,
}: Pick<MethodSpec<Input, Output>, 'output' | 'example'>): MethodSpec<Input, Output>['example'] {
  return { input: example.input, output: addIsoTimes(output, example.output) };
}

/** Returns the fields of the input that are part of the path. */
export function pathFields(path: string): string[] {
  return [...path.matchAll(/\{(\w+)\}/g)].map((match) => match[1] ?? '');
}
