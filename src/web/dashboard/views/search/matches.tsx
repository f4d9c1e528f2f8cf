import type { Match } from '../../../../api/search/matches.ts';
import { formatRoute, type Route } from '../../../../devnet/cluster/dashboard-route.ts';
import { harmless, shortId } from '../../lib/text.ts';
import './search.css';

export interface ShownMatch extends Match {
  /** The node or the file that knows it. */
  readonly source: string | undefined;
  /** Undefined if no page shows it. */
  readonly to: Route | undefined;
}

const KINDS: Readonly<Record<Match['kind'], string>> = {
  payment: 'Payment',
  probe: 'Probe',
  invoice: 'Invoice',
  forward: 'Forward',
  htlc: 'HTLC',
  transaction: 'Transaction',
  channel: 'Channel',
  node: 'Node',
};

/** Lists what a search has found, or says what can be searched. The dashboard and the viewer share it. */
export function Matches(props: {
  readonly text: string;
  readonly matches: readonly ShownMatch[];
  readonly hasMore: boolean;
  readonly searchable: string;
}) {
  const { text, matches, hasMore, searchable } = props;
  if (matches.length === 0) {
    return (
      <p class="wrap" role="status">
        {text.trim() !== '' && <strong>Nothing found for “{harmless(text.trim(), 80)}”. </strong>}
        {searchable}
      </p>
    );
  }
  return (
    <>
      <ul class="matches" aria-label="Matches">
        {matches.map(({ kind, id, text: facts, source, to }, index) => {
          const title = `${KINDS[kind]} ${shortId(id)}`;
          return (
            <li key={index}>
              {to === undefined ? <span>{title}</span> : <a href={formatRoute(to)}>{title}</a>}
              <span class="wrap">
                {harmless(facts)} {source !== undefined && <span class="muted">(known to {harmless(source, 60)})</span>}
              </span>
            </li>
          );
        })}
      </ul>
      {hasMore && <p class="muted">There are more matches. Type more characters to narrow the search.</p>}
    </>
  );
}
