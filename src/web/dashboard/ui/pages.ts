import type { View } from '../../../devnet/cluster/dashboard-route.ts';
import { isPlayground } from '../api/server.ts';

interface Section {
  readonly title: string;
  /** The header links to the first page. Several pages are tabs. */
  readonly pages: readonly [Page, ...Page[]];
  /** This view shows a single thing of the first page. */
  readonly detail?: View;
  /** No token with limits may see these pages. */
  readonly isForOwner?: boolean;
}
type Page = readonly [view: View, title: string];

/** The pages of one node. */
export const sections: readonly Section[] = [
  { title: 'Overview', pages: [['overview', 'Overview']] },
  {
    title: 'Channels',
    pages: [
      ['channels', 'Channels'],
      ['liquidity', 'Inbound liquidity'],
    ],
    detail: 'channel',
  },
  {
    title: 'Payments',
    pages: [
      ['payments', 'Sent'],
      ['invoices', 'Invoices'],
      ['offers', 'Offers'],
    ],
    detail: 'payment',
  },
  {
    title: 'Wallet',
    pages: [
      ['wallet', 'On chain'],
      ['backup', 'Backup'],
    ],
  },
  {
    title: 'Income',
    pages: [
      ['income', 'Income and fees'],
      ['trade', 'Trade'],
      ['streams', 'Stream channels'],
    ],
  },
  {
    title: 'Apps',
    pages: [
      ['connections', 'Wallet apps'],
      ['tokens', 'Tokens'],
      ['webhooks', 'Webhooks'],
    ],
    isForOwner: true,
  },
];

/** These pages are about other programs, which cannot reach a node of the playground. */
const FOR_PROGRAMS: ReadonlySet<View> = new Set(['trade', 'streams', 'connections', 'tokens', 'webhooks']);

export const isOffered = (view: View): boolean => !isPlayground.value || !FOR_PROGRAMS.has(view);

export const sectionOf = (view: View | undefined): Section | undefined =>
  view && sections.find(({ pages, detail }) => view === detail || pages.some(([page]) => page === view));
