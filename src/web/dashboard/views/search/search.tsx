import { RunnelError } from '../../../../../protocols/errors.ts';
import { SEARCHABLE_ON_A_NODE, type Match } from '../../../../api/search/matches.ts';
import { readLnurl, lnurlAdvice } from '../../../../common/input/lnurl.ts';
import { codeIn, isLnurl } from '../../../../common/input/payment-code.ts';
import type { Route } from '../../../../devnet/cluster/dashboard-route.ts';
import { askEveryNode, nodesKey } from '../../api/every-node.ts';
import { route } from '../../api/location.ts';
import { harmless } from '../../lib/text.ts';
import { Loaded, withCode } from '../../ui/states.tsx';
import { useLoader } from '../../ui/use-loader.ts';
import { Matches, type ShownMatch } from './matches.tsx';

/** Shows what the node, or any node of a cluster, finds for the word in the address. */
export function SearchPage() {
  const text = route.value?.query?.q ?? '';
  const code = codeIn(text, []);
  if (!isLnurl(code)) return <Results text={text} />;
  // No record holds an LNURL, and it may be a secret, so no node is asked.
  return (
    <>
      <div class="page-head">
        <h1>Search</h1>
      </div>
      <p class="panel">This is {withCode(adviceFor(code))}.</p>
    </>
  );
}

function adviceFor(code: string): string {
  try {
    return lnurlAdvice(readLnurl(code).kind);
  } catch (error) {
    if (error instanceof RunnelError) return 'an LNURL that is cut off or mistyped';
    throw error;
  }
}

function Results({ text }: { readonly text: string }) {
  const loader = useLoader(
    `search ${text} ${nodesKey()}`,
    (abort) => askEveryNode((client) => client.call('search', { query: text }, abort)),
    () => false,
  );
  return (
    <>
      <div class="page-head">
        <h1>Search</h1>
        <span class="mono muted wrap">{harmless(text.trim(), 80)}</span>
      </div>
      <Loaded from={loader}>
        {({ answers, silent }) => {
          const all = answers.flatMap(({ name, answer }) => answer.matches.map((match) => shown(match, name)));
          // Each node of a cluster knows the others, so a node is listed once.
          const nodes = new Map(all.filter(({ kind }) => kind === 'node').map((match) => [match.id, match]));
          return (
            <div class="panel stack">
              <Matches
                text={text}
                matches={[...nodes.values(), ...all.filter(({ kind }) => kind !== 'node')]}
                hasMore={answers.some(({ answer }) => answer.hasMore)}
                searchable={SEARCHABLE_ON_A_NODE}
              />
              {silent.length > 0 && <p class="muted">{silent.join(' ')}</p>}
            </div>
          );
        }}
      </Loaded>
    </>
  );
}

const shown = (match: Match, node: string | undefined): ShownMatch => ({
  ...match,
  source: match.kind === 'node' ? undefined : node,
  to: placeOf(match, node),
});

function placeOf({ kind, id, channelId }: Match, node: string | undefined): Route | undefined {
  if (kind === 'node') return { view: 'mesh', query: { node: id } };
  if (kind === 'channel') return { view: 'channel', id, node };
  if (kind !== 'transaction') return { view: 'sequence', id };
  return channelId === undefined ? undefined : { view: 'channel', id: channelId, node };
}
