import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import { isViewed } from '../../api/server.ts';
import type { NodeEvent } from '../../api/types.ts';
import { onActionEnded } from '../../ui/action.tsx';
import { Pager } from '../../ui/pager.tsx';
import { Table, type ColumnTitle } from '../../ui/panel.tsx';
import { Loaded } from '../../ui/states.tsx';
import { useLoader } from '../../ui/use-loader.ts';

const PAGE = 50;

/** Shows a long list, newest first, and updates it after the node's events of the given type and after each action. */
export function Listing<Item>(props: {
  readonly title: string;
  /** This text stands in the place of an empty list. */
  readonly empty?: string;
  readonly type?: NodeEvent['type'];
  /** A list that changes without events is loaded at this interval. */
  readonly everyMs?: number;
  /** The children stand between the title and the list. */
  readonly children?: ComponentChildren;
  readonly action: ComponentChildren;
  readonly head: readonly ColumnTitle[];
  readonly load: (
    page: { readonly limit: number; readonly offset: number },
    abort: AbortSignal,
  ) => Promise<{ readonly total: number; readonly items: readonly Item[] }>;
  readonly row: (item: Item) => ComponentChildren;
}) {
  const { title, type, action, head, load, row } = props;
  const offset = useSignal(0);
  const loader = useLoader(
    `${title} ${offset.value}`,
    (abort) => load({ limit: PAGE, offset: offset.value }, abort),
    (event, node) => isViewed(node) && event.type === type,
    props.everyMs,
  );
  useLayoutEffect(() => onActionEnded(() => loader.invalidate()), [loader]);
  return (
    <>
      <div class="page-head">
        <h1>{title}</h1>
        <div class="end buttons">{action}</div>
      </div>
      {props.children}
      <Loaded from={loader}>
        {({ total, items }) =>
          total === 0 ? (
            <p class="muted">{props.empty ?? `No ${title.toLowerCase()} yet.`}</p>
          ) : (
            <>
              <div class="panel">
                <Table label={title} hasCards head={head}>
                  {items.map(row)}
                </Table>
              </div>
              <Pager offset={offset} size={PAGE} total={total} />
            </>
          )
        }
      </Loaded>
    </>
  );
}

/** Cuts a page from a list that the node gives whole and oldest first. */
export function pageOf<Item>(
  all: readonly Item[],
  { limit, offset }: { readonly limit: number; readonly offset: number },
) {
  return { total: all.length, items: all.toReversed().slice(offset, offset + limit) };
}
