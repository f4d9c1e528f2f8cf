/** Does the viewer's heavy work beside the page: one worker checks the files, and another replays moments. */
import * as wasm from 'tiny-secp256k1';
import { useBundledWasm } from '../../../../protocols/crypto/secp256k1.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import type { Place } from '../../../api/journal/survey.ts';
import { readQuery } from '../../../api/search/query.ts';
import { aliasesOf } from '../../../features/audit/notes.ts';
import type { ChainFindings } from '../../../features/audit/on-chain/findings.ts';
import { JournalStories, type Told } from '../../../features/audit/story/stories.ts';
import { asJson } from '../../../features/audit/story/types.ts';
import { checkFiles } from '../check-files.ts';
import { FileApi } from '../file-api.ts';
import { FileJournal } from '../file-journal.ts';

useBundledWasm(wasm);

const apis: FileApi[] = [];
const stories: (() => Promise<Told>)[] = [];

function placeIn<Item>(items: readonly Item[], file: number): Item {
  const item = items[file];
  if (item === undefined) throw new RangeError(`there is no file ${file}`);
  return item;
}

const apiOf = (file: number): FileApi => placeIn(apis, file);

const jobs = {
  check: (files: readonly Uint8Array[], chain?: ChainFindings) => checkFiles(files, (done) => say({ done }), chain),
  open(bytes: Uint8Array) {
    const journal = new FileJournal(bytes);
    const { channelId, localNodeId, remoteNodeId, withheld, notes } = journal.header;
    const reader = new JournalStories(journal);
    stories.push(() => reader.of(0, notes));
    return {
      index: apis.push(new FileApi(journal)) - 1,
      channelId: hexOf(channelId),
      nodeId: hexOf(localNodeId),
      peerId: hexOf(remoteNodeId),
      aliases: aliasesOf(notes),
      first: journal.journalStart(),
      last: journal.journalHead().length - 1,
      numWithheld: withheld?.numEntries ?? 0,
    };
  },
  journal: (file: number, from: number, limit: number) => asJson(apiOf(file).journal(from, limit)),
  moment: async (file: number, sequence: number) => asJson(await apiOf(file).moment(sequence)),
  story: async (file: number) => asJson(await placeIn(stories, file)()),
  transitions: (file: number, from: number, to: number) => apiOf(file).transitions(from, to),
  messages: (file: number, place: Place, last: number) => apiOf(file).messages(place, last),
  trace: (file: number, paymentHash: string, last: number) => apiOf(file).trace(paymentHash, last),
  readQuery,
};

export type Jobs = typeof jobs;

export interface Request {
  readonly id: number;
  readonly job: keyof Jobs;
  readonly parameters: readonly unknown[];
}

export type Answer =
  | { readonly id: number; readonly result: unknown }
  | { readonly id: number; readonly error: string }
  | { readonly done: number };

// oxlint-disable-next-line unicorn/require-post-message-target-origin -- a worker's messages have no origin
const say = (answer: Answer): void => postMessage(answer);

async function answer({ id, job, parameters }: Request): Promise<void> {
  try {
    say({ id, result: await (jobs[job] as (...given: readonly unknown[]) => unknown)(...parameters) });
  } catch (error) {
    say({ id, error: error instanceof Error ? error.message : String(error) });
  }
}

addEventListener('message', ({ data }: MessageEvent<Request>) => void answer(data));
