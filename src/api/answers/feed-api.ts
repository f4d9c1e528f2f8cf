import type { Hangup } from '../../common/hangup.ts';
import { addingSkipped } from '../../common/storage/damaged-rows.ts';
import { hasType, type FeedFilter, type FeedPage, type MoneyFeed } from '../../lightning/feed/money-feed.ts';
import { IN_ARCHIVE } from '../../lightning/payments/storage/archived.ts';
import type { NodeApi } from '../contract.ts';
import { DEFAULT_FEED_LIMIT, feedTypes, type FeedType } from '../contract/feed.ts';
import { MAX_SKIPPED_ROWS } from '../contract/lists.ts';
import type { ApiNode } from '../core-parts.ts';
import { ApiError } from '../errors.ts';
import { heardBy } from '../events.ts';
import { isAllowed, requireRight, type Right } from '../rights.ts';
import type { Token } from '../tokens/token.ts';
import { feedEvents } from './events/feed-events.ts';

/** The API's method that reads the feed. */
export function feedApi(node: ApiNode): Pick<NodeApi, 'feed'> {
  const { moneyFeed, tokens, options } = node;
  const eventsOf = feedEvents(node);
  return {
    feed: async ({ after, types, limit = DEFAULT_FEED_LIMIT, waitSeconds = 0 }, caller, hangup) => {
      const filter = filterOf(types, caller);
      const deadlineMs = options.clock.now() + waitSeconds * 1_000;
      const mayWait = (): boolean => options.clock.now() < deadlineMs && hangup?.hasHappened !== true;
      checkCursor(moneyFeed, filter, after);
      let page = await (after === undefined ? moneyFeed.newest(filter, limit) : moneyFeed.after(after, filter, limit));
      while (page.entries.length === 0 && mayWait()) {
        if (page.next >= moneyFeed.endFor(filter)) await nextEntry(node, deadlineMs, hangup);
        page = await moneyFeed.after(page.next, filter, limit);
      }
      const skipped = new Set<string>();
      const shown = ({ entries }: FeedPage) => addingSkipped(options.database, skipped, () => eventsOf(entries));
      const events = shown(page);
      // A reader may take a short page for the end of the feed, so we make up for the damaged entries.
      for (let wanted = limit; page.entries.length === wanted && events.length < limit;) {
        wanted = limit - events.length;
        page = await moneyFeed.after(page.next, filter, wanted);
        events.push(...shown(page));
      }
      // The token may have been revoked while the call waited.
      if (caller !== undefined) tokens.valid(caller.id);
      return {
        events,
        next: page.next,
        ...(skipped.size > 0 && { skippedRows: [...skipped].slice(0, MAX_SKIPPED_ROWS) }),
      };
    },
  };
}

/** Throws `ApiError` unless the feed has the event. Otherwise nobody can say what the caller has missed. */
export function checkCursor(feed: MoneyFeed, filter: FeedFilter, after = 0): void {
  if (feed.isCursor(after, filter)) return;
  if (after < feed.lastArchived(filter)) {
    throw new ApiError('conflict', 'feed_cursor_unknown', `the events after the id ${after} begin ${IN_ARCHIVE}`, {
      hint: 'read the archived events, and then start again with `after` set to 0',
    });
  }
  const problem =
    after > feed.lastId
      ? `the id ${after} is later than every event of this node`
      : `this node has no event with the id ${after}`;
  const message = `${problem}: the id is mistyped, belongs to another node, or was lost when this node was restored`;
  throw new ApiError('conflict', 'feed_cursor_unknown', message, {
    hint: 'start again with `after` set to 0, and skip the payment hashes and txids that you have already handled',
  });
}

const rightsFor = (type: FeedType): readonly Right[] =>
  /^(?:invoice|order)\./.test(type) ? heardBy.invoice : type.startsWith('payment.') ? heardBy.payment : ['read'];

/** A token reads what it would hear of as live events. Throws `ApiError` if it asks for more. */
function filterOf(asked: readonly FeedType[] | undefined, caller: Token | undefined): FeedFilter {
  if (isAllowed(caller, ['read'])) return { types: asked };
  for (const type of asked ?? []) requireRight(caller, rightsFor(type), `the type ${type}`);
  const types = asked ?? feedTypes.filter((type) => hasType({}, type) && isAllowed(caller, rightsFor(type)));
  return { types, payerTokenId: caller?.id };
}

/** Resolves when the feed grows, the time is over, or the caller has gone. */
function nextEntry({ moneyFeed, options: { clock } }: ApiNode, deadlineMs: number, hangup?: Hangup): Promise<void> {
  return new Promise((resolve) => {
    const wake = (): void => {
      cancel();
      unsubscribe();
      hangup?.listeners.delete(wake);
      resolve();
    };
    const cancel = clock.setTimer(deadlineMs - clock.now(), wake);
    const unsubscribe = moneyFeed.subscribe(wake);
    hangup?.listeners.add(wake);
  });
}
