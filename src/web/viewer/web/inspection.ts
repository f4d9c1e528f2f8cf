import { signal } from '@preact/signals';
import type { Query } from '../../../api/search/query.ts';
import type { Trace } from '../../../api/sequence/trace.ts';
import type { ChainFindings } from '../../../features/audit/on-chain/findings.ts';
import { ApiFailure } from '../../dashboard/api/failure.ts';
import type { Output } from '../../dashboard/api/types.ts';
import type { JournalReader } from '../../dashboard/views/channel/moments.ts';
import type { Verdict } from '../check-files.ts';
import { contentsOf } from './given-files.ts';
import { Helper } from './helper.ts';
import type { Jobs } from './worker.ts';

export interface OpenFile extends ReturnType<Jobs['open']> {
  readonly name: string;
  /** Its place among the given files, and so in the verdict. */
  readonly place: number;
  readonly reader: JournalReader;
}

/** Holds what the page knows of its files. They can be read at once, and the verdict follows. */
export class Inspection {
  readonly given: readonly File[];
  readonly files = signal<readonly OpenFile[]>([]);
  /** The part that is checked, from 0 to 1. */
  readonly done = signal(0);
  readonly verdict = signal<Verdict | undefined>(undefined);
  /** Present if a file is no audit file at all. */
  readonly failure = signal<ApiFailure | undefined>(undefined);
  readonly #reader = new Helper();
  readonly #checker = new Helper((done) => (this.done.value = done));

  constructor(given: readonly File[], chain?: ChainFindings) {
    this.given = given;
    this.#inspect(chain).catch((error: unknown) => {
      this.failure.value = error instanceof ApiFailure ? error : new ApiFailure('page_error', String(error));
    });
  }

  end(): void {
    this.#reader.end();
    this.#checker.end();
  }

  /** Returns the last entry of a file that can be shown. Nothing follows from a wrong entry, so a story ends before it. */
  lastOf({ place, first, last }: Pick<OpenFile, 'place' | 'first' | 'last'>): number {
    const report = this.verdict.value?.reports[place];
    return report === undefined ? last : (report.entries?.last ?? first - 1);
  }

  /** A node without an alias of its own gets a letter, in the order in which the files name the nodes. */
  nameOf(nodeId: string): string {
    const nodes = this.files.value.flatMap((file) => [
      { id: file.nodeId, alias: file.aliases.node },
      { id: file.peerId, alias: file.aliases.peer },
    ]);
    const alias = nodes.find((node) => node.id === nodeId && node.alias !== undefined)?.alias;
    if (alias !== undefined && nodes.every((node) => node.id === nodeId || node.alias !== alias)) return alias;
    const index = [...new Set(nodes.map(({ id }) => id))].indexOf(nodeId);
    return `Node ${'ABCDEFGHIJKLMNOPQRSTUVWXYZ'[index] ?? index + 1}`;
  }

  trace(file: OpenFile, paymentHash: string): Promise<Trace> {
    return this.#reader.do('trace', file.index, paymentHash, this.lastOf(file));
  }

  /** Tells a file's story without a check, which takes long for a long file. The verdict brings the proven one. */
  story(file: OpenFile): Promise<Output<'journalstory'>> {
    return this.#reader.do('story', file.index);
  }

  /** The worker reads a search's text, since it has the code for invoices. */
  readQuery(text: string): Promise<Query> {
    return this.#reader.do('readQuery', text);
  }

  async #inspect(chain: ChainFindings | undefined): Promise<void> {
    const contents = await contentsOf(this.given);
    // A file whose header is wrong cannot be shown, and the checker says why.
    const opened = await Promise.allSettled(contents.map((bytes) => this.#reader.do('open', bytes)));
    this.files.value = opened.flatMap((each, place) =>
      each.status === 'fulfilled' ? [this.#fileOf(place, each.value)] : [],
    );
    // The check would take the processor from the replay of the first picture, for which the auditor waits.
    const [shown] = this.files.value;
    await Promise.allSettled([shown?.reader.moment(shown.last, new AbortController().signal)]);
    this.verdict.value = await this.#checker.do('check', contents, chain).catch((failure: ApiFailure) => {
      const name = this.given[opened.findIndex(({ status }) => status === 'rejected')]?.name;
      throw name === undefined ? failure : new ApiFailure(failure.code, `${name}: ${failure.message}`, failure.hint);
    });
    this.#checker.end();
  }

  #fileOf(place: number, opened: ReturnType<Jobs['open']>): OpenFile {
    const reader: JournalReader = {
      journal: async (from, limit) =>
        (await this.#reader.do('journal', opened.index, from, limit)) as Output<'journal'>,
      moment: async (sequence) => (await this.#reader.do('moment', opened.index, sequence)) as Output<'moment'>,
      transitions: (from, to) => this.#reader.do('transitions', opened.index, from, to),
      messages: (around) => this.#reader.do('messages', opened.index, around, this.lastOf({ ...opened, place })),
    };
    return { ...opened, name: this.given[place]?.name ?? '', place, reader };
  }
}
