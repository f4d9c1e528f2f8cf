import { signal } from '@preact/signals';
import { ApiFailure } from '../../dashboard/web/api/failure.ts';
import type { Output } from '../../dashboard/web/api/types.ts';
import type { JournalReader } from '../../dashboard/web/views/channel/moments.ts';
import type { Verdict } from '../check-files.ts';
import { bytesOf } from './given-files.ts';
import { Helper } from './helper.ts';
import type { Jobs } from './worker.ts';

export interface OpenFile extends ReturnType<Jobs['open']> {
  readonly name: string;
  readonly reader: JournalReader;
}

/** Holds what the page knows of one or two files. They can be read at once, and the verdict follows. */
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

  constructor(given: readonly File[]) {
    this.given = given;
    this.#inspect().catch((error: unknown) => {
      this.failure.value = error instanceof ApiFailure ? error : new ApiFailure('page_error', String(error));
    });
  }

  end(): void {
    this.#reader.end();
    this.#checker.end();
  }

  async #inspect(): Promise<void> {
    if (this.given.length > 2)
      throw new ApiFailure(
        'too_many',
        `these are ${this.given.length} files`,
        'choose one, or both ends of one channel',
      );
    const contents = await Promise.all(
      this.given.map((file) =>
        bytesOf(file).catch(({ message }: Error) =>
          Promise.reject(new ApiFailure('audit', `${file.name}: ${message}`)),
        ),
      ),
    );
    // A file whose header is wrong cannot be shown, and the checker says why.
    const opened = await Promise.allSettled(contents.map((bytes) => this.#reader.do('open', bytes)));
    this.files.value = opened.flatMap((each, place) =>
      each.status === 'fulfilled' ? [this.#fileOf(this.given[place]?.name ?? '', each.value)] : [],
    );
    this.verdict.value = await this.#checker.do('check', contents).catch((failure: ApiFailure) => {
      const name = this.given[opened.findIndex(({ status }) => status === 'rejected')]?.name;
      throw name === undefined ? failure : new ApiFailure(failure.code, `${name}: ${failure.message}`, failure.hint);
    });
    this.#checker.end();
  }

  #fileOf(name: string, opened: ReturnType<Jobs['open']>): OpenFile {
    const reader: JournalReader = {
      journal: async (from, limit) =>
        (await this.#reader.do('journal', opened.index, from, limit)) as Output<'journal'>,
      moment: async (sequence) => (await this.#reader.do('moment', opened.index, sequence)) as Output<'moment'>,
    };
    return { ...opened, name, reader };
  }
}
