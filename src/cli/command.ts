/** Describes what the core and each feature give to the command line. `topics.ts` joins them. */
import type { Input, Output, VerbName } from '../features/all/contract.ts';
import type { Client } from '../sdk/client/client.ts';
import type { FeeQuestion } from './estimate.ts';
import type { Progress } from './follow.ts';
import type { LinkUse } from './links.ts';
import type { LocalVerb } from './local/local-verbs.ts';
import type { Surroundings } from './main.ts';
import type { Aliases } from './render/names.ts';
import type { VerbCall } from './verbs.ts';

/** What the user has written, by the names of the fields. Nobody has checked it yet. */
export type Given = Record<string, unknown>;

/** A command under way. */
export interface Call<In> extends VerbCall {
  readonly input: In;
  readonly client: Client;
  readonly progress: Progress;
  readonly json: boolean;
  readonly verbose: boolean;
  readonly surroundings: Surroundings;
  /** Prints an answer for people or as JSON. The method is the command's own, or one of the core. */
  print<Name extends VerbName>(name: Name, output: Output<Name>, aliases?: Aliases): void;
  printQr(output: unknown): Promise<void>;
  /** Writes to standard error, unless JSON is asked for. */
  note(text: string): void;
  /** Notes the warning about the fee reserve of an answer that is not printed. */
  warned<Answer>(output: Answer): Answer;
}

/** An option of the command that is no field of the method's input. */
export interface OwnOption<In> {
  readonly help: string;
  /** The name of its value. A switch has none. */
  readonly value?: string;
  /** The command first waits for the unconfirmed deposits that its transaction needs. */
  readonly awaitsDeposit?: true;
  /** Runs in place of the command. Of several options that are given, the first in the entry counts. */
  run?(call: Call<In>): Promise<void>;
}

/** The command of a method. Its arguments, flags and help come from the method, so most need only `text`. */
export interface MethodCommand<In = unknown, Out = unknown> {
  /** Renders the whole response. */
  text(output: Out, aliases?: Aliases): string;
  /** Replaces `text` unless `--verbose` is set: about ten lines, with the result first and with every warning. */
  brief?(output: Out, aliases?: Aliases): string;
  /** Returns the ids of the nodes whose aliases `text` and `brief` need. */
  nodeIds?(output: Out): readonly string[];
  /** Returns the ids of the channels for `peerName`. */
  channelIds?(output: Out): readonly string[];
  /** Names a channel's peer, for a response that has only channel ids. `text` and `brief` get the names by channel id. */
  readonly peerName?: (nodeId: string, alias: string | undefined) => string;
  /** `--why` adds this to the text. */
  evidence?(output: Out): string;
  readonly options?: Readonly<Record<string, OwnOption<In>>>;
  /** Reads the words of these fields. `earlier` is the value so far of an option that is repeated. */
  readonly read?: Readonly<
    Record<string, (text: string, usual: (text: string) => unknown, earlier?: string) => unknown>
  >;
  /** Makes the input of a method whose fields are not words of their own. */
  arrange?(
    given: Given,
    command: { readonly options: Given; readonly example: string; readonly warn: (warning: string) => void },
  ): Given | Promise<Given>;
  readonly link?: LinkUse;
  /** An ambiguous amount or a faulty link gets a warning, and no question. */
  readonly neverAsks?: true;
  /** The QR code is shown without `--qr`. */
  readonly showsQr?: true;
  /** Describes the command's transaction, so that the user is asked about a fee out of proportion. */
  fee?(input: In, options: Given): FeeQuestion | undefined;
  /** Gets the answer, if that takes more than one call of the method. */
  answer?(call: Call<In>): Promise<Out>;
  /** Runs once the answer is printed. Throws `NotDoneError` if the answer means that the command has failed. */
  after?(output: Out, call: Call<In>): void;
  /** Takes the place of calling the method and printing its answer. */
  run?(call: Call<In>): Promise<void>;
}

export type CommandOf<Name extends VerbName> = MethodCommand<Input<Name>, Output<Name>>;

/** A command that is no method may be loaded on demand, and then stands under its words. */
type OtherEntry = LocalVerb | (() => Promise<LocalVerb>) | 'program';
export type Entry = MethodCommand | OtherEntry;

/** `runnel help <word>` shows the commands of a topic. */
export interface Topic {
  readonly word: string;
  readonly title: string;
  /** A feature's topic follows the core's topic with this word. Without one it comes last. */
  readonly after?: string;
}

export interface Commands<Entries> {
  /** A new topic, or the word of the topic that these commands join. */
  readonly topic: Topic | string;
  /** The summary of each new word that has commands below it, such as `nwc` in `nwc create`. */
  readonly groups?: Readonly<Record<string, string>>;
  /** The commands in the order of the help. A method's command stands under the method's name. */
  readonly entries: Entries;
}

/** Declares commands. `program` holds the place of a verb of `local/program-verbs.ts`. */
export const commands = <Names extends string>(
  declared: Commands<{ readonly [Name in Names]: Name extends VerbName ? CommandOf<Name> : OtherEntry }>,
): Commands<Readonly<Record<Names, Entry>>> => declared as never;
