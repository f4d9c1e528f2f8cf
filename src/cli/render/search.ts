import { SEARCHABLE_ON_A_NODE, type Found } from '../../api/search/matches.ts';
import { paragraph, table } from '../../common/text.ts';

export function renderMatches({ matches, hasMore }: Found): string {
  const rows = matches.map(({ kind, id, text }) => [kind, id, text]);
  const list = table(['KIND', 'ID', 'WHAT'], rows, paragraph(`Nothing found. ${SEARCHABLE_ON_A_NODE}`));
  return hasMore ? `${list}\nThere are more matches. Use a longer query.` : list;
}
