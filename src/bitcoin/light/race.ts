import type { Clock } from '../../common/runtime/clock.ts';
import type { Peer } from './peer.ts';
import { PATIENCE_MS, SLOW_MS, whenStalling } from './stalling.ts';

/** More copies of an answer at once would choke a slow line. */
const MAX_OPEN_REQUESTS = 3;
/** A peer that was slow gets another chance after this time. */
const MEMORY_MS = 3_600_000;

interface OpenRequest {
  readonly peer: Peer;
  readonly askedAtMs: number;
  readonly bytesBefore: number;
}

/** Gets blocks and filters from whichever peer gives them. It asks one peer, and another each time that those stall. */
export class Race {
  readonly #clock: Clock;
  /** How long the last answer of each address took. A peer cannot clear that by connecting anew. */
  readonly #waits = new Map<string, { readonly waitMs: number; readonly atMs: number }>();
  #turn = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves with the first answer, or with undefined once all `able` peers have failed. */
  run<T>(able: () => readonly Peer[], ask: (peer: Peer) => Promise<T>): Promise<T | undefined> {
    const clock = this.#clock;
    const asked: Peer[] = [];
    const open = new Set<OpenRequest>();
    return new Promise((resolve) => {
      let cancel = (): void => {};
      let isDone = false;
      const watch = (): void => {
        const peers = [...open].map(({ peer }) => peer);
        cancel = whenStalling(clock, peers, () => {
          for (const request of open) this.#noteWait(request);
          askNext();
        });
      };
      const askNext = (): void => {
        cancel();
        if (isDone) return;
        const left = able().filter((peer) => !asked.includes(peer));
        if (left.length > 0 && open.size === MAX_OPEN_REQUESTS) this.#makeRoom([...open]);
        const peer = open.size < MAX_OPEN_REQUESTS ? this.#choose(left, asked) : undefined;
        if (peer === undefined) return open.size === 0 ? resolve(undefined) : watch();
        const request = { peer, askedAtMs: clock.now(), bytesBefore: peer.progressBytes };
        asked.push(peer);
        open.add(request);
        watch();
        ask(peer).then(
          (answer) => {
            this.#noteWait(request);
            cancel();
            isDone = true;
            resolve(answer);
          },
          () => {
            this.#noteWait(request);
            open.delete(request);
            askNext();
          },
        );
      };
      askNext();
    });
  }

  /** Peers that drip must not take up all requests. Once each has had a minute, the one that has sent the least goes. */
  #makeRoom(open: readonly OpenRequest[]): void {
    if (open.some(({ askedAtMs }) => this.#clock.now() - askedAtMs < SLOW_MS)) return;
    const bytesOf = ({ peer, bytesBefore }: OpenRequest): number => peer.progressBytes - bytesBefore;
    open.toSorted((a, b) => bytesOf(a) - bytesOf(b))[0]?.peer.end('it answers too slowly');
  }

  /** The quick peers take turns, so that none learns of all the blocks that concern this node. */
  #choose(left: readonly Peer[], asked: readonly Peer[]): Peer | undefined {
    for (const [name, { atMs }] of this.#waits) if (this.#clock.now() - atMs > MEMORY_MS) this.#waits.delete(name);
    const untried = left.filter((peer) => !asked.some(({ name }) => name === peer.name));
    const choice = untried.length > 0 ? untried : left;
    const waitOf = ({ name }: Peer): number => this.#waits.get(name)?.waitMs ?? 0;
    // On a slow line all peers take long, so they are compared with the quickest.
    const limitMs = Math.max(PATIENCE_MS, 2 * Math.min(...choice.map(waitOf)));
    const quick = choice.filter((peer) => waitOf(peer) < limitMs);
    return quick[this.#turn++ % quick.length];
  }

  #noteWait({ peer, askedAtMs }: OpenRequest): void {
    const atMs = this.#clock.now();
    this.#waits.set(peer.name, { waitMs: atMs - askedAtMs, atMs });
  }
}
