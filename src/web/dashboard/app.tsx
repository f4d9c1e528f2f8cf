import type { ComponentChildren, ComponentType } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { View } from '../../devnet/cluster/dashboard-route.ts';
import { replace, route, routeNode } from './api/location.ts';
import {
  clusterMesh,
  implementationOf,
  isCluster,
  isPlayground,
  isTowerOnly,
  served,
  viewedNode,
} from './api/server.ts';
import { token } from './api/session.ts';
import { nodeInfo, notLeading } from './state/node-info.ts';
import { rights } from './state/rights.ts';
import { Lazy } from './ui/lazy.tsx';
import { isOffered, sectionOf } from './ui/pages.ts';
import { Header, LimitsNotice, LostNotice, Tabs, homeHref } from './ui/shell.tsx';
import { Waiting } from './ui/states.tsx';
import { Toasts } from './ui/toasts.tsx';
import { TokenForm } from './ui/token-form.tsx';
import { NotLeading } from './views/failover.tsx';
import { LessonBar } from './views/lessons/lesson-bar.tsx';

const loads: Readonly<Record<View, () => Promise<ComponentType>>> = {
  overview: async () => (await import('./views/overview/overview.tsx')).Overview,
  mesh: async () => (await import('./views/mesh/mesh.tsx')).MeshPage,
  lessons: async () => (await import('./views/lessons/lessons.tsx')).LessonsPage,
  channels: async () => (await import('./views/channels.tsx')).Channels,
  channel: async () => (await import('./views/channel/channel.tsx')).ChannelPage,
  liquidity: async () => (await import('./views/liquidity/liquidity.tsx')).LiquidityPage,
  payments: async () => (await import('./views/payments/payments.tsx')).Payments,
  payment: async () => (await import('./views/payments/payment.tsx')).PaymentPage,
  sequence: async () => (await import('./views/sequence/sequence.tsx')).SequencePage,
  search: async () => (await import('./views/search/search.tsx')).SearchPage,
  invoices: async () => (await import('./views/payments/invoices.tsx')).Invoices,
  offers: async () => (await import('./views/payments/offers.tsx')).Offers,
  wallet: async () => (await import('./views/wallet/wallet.tsx')).Wallet,
  backup: async () => (await import('./views/wallet/backup.tsx')).Backup,
  income: async () => (await import('./views/income/income.tsx')).Income,
  tokens: async () => (await import('./views/apps/tokens.tsx')).Tokens,
  connections: async () => (await import('./views/apps/connections.tsx')).Connections,
  webhooks: async () => (await import('./views/apps/webhooks.tsx')).Webhooks,
  trade: async () => (await import('./views/trade/trade.tsx')).Trade,
  streams: async () => (await import('./views/streams/streams.tsx')).Streams,
  charts: async () => (await import('./views/charts.tsx')).Charts,
  chart: async () => (await import('./views/charts.tsx')).ChartPage,
};

const notOfForeign = async () => (await import('./views/foreign.tsx')).NotOfForeign;
/** A node of another implementation has these pages in the place of the usual ones. */
const foreignLoads: Partial<typeof loads> = {
  channel: async () => (await import('./views/foreign.tsx')).ForeignChannel,
  liquidity: notOfForeign,
  offers: notOfForeign,
  wallet: notOfForeign,
  backup: notOfForeign,
  income: notOfForeign,
  tokens: notOfForeign,
  connections: notOfForeign,
  webhooks: notOfForeign,
  trade: notOfForeign,
  streams: notOfForeign,
};

/** The children stand between the header and the view. */
export function App({ children }: { readonly children?: ComponentChildren }) {
  if (token.value === undefined && !isPlayground.value) {
    return (
      <>
        <TokenForm />
        <Toasts />
      </>
    );
  }
  return (
    <>
      <a
        class="skip"
        href="#main"
        onClick={(event) => {
          event.preventDefault();
          document.getElementById('main')?.focus();
        }}
      >
        Skip to the content
      </a>
      <Header />
      {children}
      <LessonBar />
      <main id="main" tabIndex={-1}>
        <LostNotice />
        {notLeading.value === undefined ? (
          <>
            <LimitsNotice />
            <Tabs />
            <CurrentView />
          </>
        ) : (
          <NotLeading failover={notLeading.value} alarms={nodeInfo.value?.alarms ?? []} />
        )}
      </main>
      <Toasts />
    </>
  );
}

const isOfNode = (view: View | undefined): boolean => view !== 'overview' && sectionOf(view) !== undefined;

const OF_ALL_NODES: ReadonlySet<View> = new Set(['mesh', 'sequence', 'search']);

const isWithoutNode = (view: View | undefined): boolean =>
  isOfNode(view) && isCluster.value && routeNode.value === undefined;

function CurrentView() {
  const { view, id, node } = route.value ?? {};
  const isFirst = useRef(true);
  useEffect(() => {
    if (!isFirst.current) {
      window.scrollTo(0, 0);
      document.getElementById('main')?.focus({ preventScroll: true });
    }
    isFirst.current = false;
  }, [view, id, node]);
  useEffect(() => {
    document.title = [view, node, 'Runnel'].filter((part) => part !== undefined).join(' – ');
  }, [view, node]);
  // In a cluster, these views belong to one node, so the address must name it.
  const owner = viewedNode.value;
  useEffect(() => {
    if (route.value !== undefined && isWithoutNode(view) && owner !== undefined)
      replace({ ...route.value, node: owner });
  }, [view, node, owner]);
  if (served.value === undefined || isWithoutNode(view)) return <Waiting />;
  if (view === undefined || !isOffered(view)) {
    return (
      <>
        <h1>There is no such page</h1>
        <p>
          The <a href={homeHref()}>overview</a> has links to all pages.
        </p>
      </>
    );
  }
  if (isTowerOnly.value && (OF_ALL_NODES.has(view) || isOfNode(view))) {
    return (
      <>
        <h1>This daemon is only a tower</h1>
        <p>
          It has no channels and no wallet. The <a href={homeHref()}>overview</a> shows for whom it watches.
        </p>
      </>
    );
  }
  if (sectionOf(view)?.isForOwner === true && rights()?.all !== true) {
    if (rights() === undefined) return <Waiting />;
    return (
      <>
        <h1>Only the owner has this page</h1>
        <p>
          Open the link that <code>runnel dashboard</code> prints on the node's machine.
        </p>
      </>
    );
  }
  // The mesh tells which nodes there are, and which implementation each is.
  if ((node !== undefined || OF_ALL_NODES.has(view)) && isCluster.value && clusterMesh.value === undefined)
    return <Waiting />;
  const load = (implementationOf(node) && foreignLoads[view]) ?? loads[view];
  return <Lazy key={`${view} ${id} ${node}`} load={load} />;
}
