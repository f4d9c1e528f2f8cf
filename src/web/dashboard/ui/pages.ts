/** Joins the pages of one node, those of the core and of all features. */
import type { ComponentType } from 'preact';
import type { View } from '../../../devnet/cluster/dashboard-route.ts';
import * as featurePages from '../../../features/pages.ts';
import { isPlayground } from '../api/server.ts';

export interface Page {
  /** The page's address is `#/<view>`. */
  readonly view: string;
  /** The header links to the first page of each section. Several pages are tabs. */
  readonly section: string;
  readonly title: string;
  /** The page comes before the core's pages of its section. */
  readonly isFirst?: true;
  /** No restricted token may see the page. */
  readonly isForOwner?: true;
  /** The page is about other programs, which cannot reach a node of the playground. */
  readonly notInPlayground?: true;
  /** A cluster's node of another implementation lacks the page's methods. */
  readonly notForForeign?: true;
  readonly load: () => Promise<ComponentType>;
}

const pages: readonly Page[] = [
  {
    view: 'overview',
    section: 'Overview',
    title: 'Overview',
    load: async () => (await import('../views/overview/overview.tsx')).Overview,
  },
  {
    view: 'channels',
    section: 'Channels',
    title: 'Channels',
    load: async () => (await import('../views/channels.tsx')).Channels,
  },
  {
    view: 'payments',
    section: 'Payments',
    title: 'Sent',
    load: async () => (await import('../views/payments/payments.tsx')).Payments,
  },
  {
    view: 'invoices',
    section: 'Payments',
    title: 'Invoices',
    load: async () => (await import('../views/payments/invoices.tsx')).Invoices,
  },
  {
    view: 'offers',
    section: 'Payments',
    title: 'Offers',
    notForForeign: true,
    load: async () => (await import('../views/payments/offers.tsx')).Offers,
  },
  {
    view: 'wallet',
    section: 'Wallet',
    title: 'On chain',
    notForForeign: true,
    load: async () => (await import('../views/wallet/wallet.tsx')).Wallet,
  },
  {
    view: 'backup',
    section: 'Wallet',
    title: 'Backup',
    notForForeign: true,
    load: async () => (await import('../views/wallet/backup.tsx')).Backup,
  },
  {
    view: 'trade',
    section: 'Income',
    title: 'Trade',
    notInPlayground: true,
    notForForeign: true,
    load: async () => (await import('../views/trade/trade.tsx')).Trade,
  },
  {
    view: 'streams',
    section: 'Income',
    title: 'Stream channels',
    notInPlayground: true,
    notForForeign: true,
    load: async () => (await import('../views/streams/streams.tsx')).Streams,
  },
  {
    view: 'tokens',
    section: 'Apps',
    title: 'Tokens',
    isForOwner: true,
    notInPlayground: true,
    notForForeign: true,
    load: async () => (await import('../views/apps/tokens.tsx')).Tokens,
  },
  ...Object.values(featurePages),
];

interface Section {
  readonly title: string;
  readonly pages: readonly (readonly [view: View, title: string])[];
  /** This view shows a single thing of the first page. */
  readonly detail: View | undefined;
}

const DETAILS: Readonly<Record<string, View>> = { Channels: 'channel', Payments: 'payment' };

export const sections = [...new Set(pages.map(({ section }) => section))].map((title): Section => ({
  title,
  pages: pages
    .filter(({ section }) => section === title)
    .sort((one, other) => Number(other.isFirst === true) - Number(one.isFirst === true))
    .map((page) => [page.view as View, page.title]),
  detail: DETAILS[title],
}));

export const pageAt = (view: View): Page | undefined => pages.find((page) => page.view === view);

export const isOffered = (view: View): boolean => !isPlayground.value || pageAt(view)?.notInPlayground !== true;

export const sectionOf = (view: View | undefined): Section | undefined =>
  view && sections.find(({ pages, detail }) => view === detail || pages.some(([page]) => page === view));
