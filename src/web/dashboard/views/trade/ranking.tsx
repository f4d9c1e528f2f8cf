import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { isViewed } from '../../api/server.ts';
import type { NodeEvent } from '../../api/types.ts';
import { Pager } from '../../ui/pager.tsx';
import { Panel, Table, type ColumnTitle } from '../../ui/panel.tsx';
import { Loaded } from '../../ui/states.tsx';
import { useLoader } from '../../ui/use-loader.ts';

const PAGE = 10;

/** Shows sums, the largest first, page by page. */
export function Ranking<Sum>(props: {
  readonly title: string;
  readonly type: NodeEvent['type'];
  readonly days: number;
  readonly head: readonly ColumnTitle[];
  readonly load: (
    page: { readonly limit: number; readonly offset: number },
    abort: AbortSignal,
  ) => Promise<{ readonly total: number; readonly sums?: readonly Sum[] | undefined }>;
  readonly row: (sum: Sum) => ComponentChildren;
}) {
  const { title, type, days, head, load, row } = props;
  const offset = useSignal(0);
  const loader = useLoader(
    `${days} ${offset.value}`,
    (abort) => load({ limit: PAGE, offset: offset.value }, abort),
    (event, node) => isViewed(node) && event.type === type,
  );
  return (
    <Panel title={title}>
      <Loaded from={loader}>
        {({ total, sums = [] }) =>
          total === 0 ? (
            <p class="muted">Nothing in these {days} days.</p>
          ) : (
            <>
              <Table label={title} hasCards head={head}>
                {sums.map(row)}
              </Table>
              <Pager offset={offset} size={PAGE} total={total} back="Larger" on="Smaller" />
            </>
          )
        }
      </Loaded>
    </Panel>
  );
}
