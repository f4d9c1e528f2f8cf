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
import { isOffered, pageAt, sectionOf } from './ui/pages.ts';
import { Header, LimitsNotice, LostNotice, Tabs, homeHref } from './ui/shell.tsx';
import { Waiting } from './ui/states.tsx';
import { Toasts } from './ui/toasts.tsx';
import { TokenForm } from './ui/token-form.tsx';
import { NotLeading } from './views/failover.tsx';
import { LessonBar } from './views/lessons/lesson-bar.tsx';

/** These views are no pages of a section. */
const loads: Partial<Record<View, () => Promise<ComponentType>>> = {
  mesh: async () => (await import('./views/mesh/mesh.tsx')).MeshPage,
  lessons: async () => (await import('./views/lessons/lessons.tsx')).LessonsPage,
  channel: async () => (await import('./views/channel/channel.tsx')).ChannelPage,
  payment: async () => (await import('./views/payments/payment.tsx')).PaymentPage,
  sequence: async () => (await import('./views/sequence/sequence.tsx')).SequencePage,
  search: async () => (await import('./views/search/search.tsx')).SearchPage,
  charts: async () => (await import('./views/charts.tsx')).Charts,
  chart: async () => (await import('./views/charts.tsx')).ChartPage,
};

const notOfForeign = async () => (await import('./views/foreign.tsx')).NotOfForeign;
const foreignChannel = async () => (await import('./views/foreign.tsx')).ForeignChannel;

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
  const page = view && pageAt(view);
  const load = page?.load ?? (view && loads[view]);
  if (view === undefined || load === undefined || !isOffered(view)) {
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
          It has no channels and no wallet. The <a href={homeHref()}>overview</a> lists its watchtower clients.
        </p>
      </>
    );
  }
  if (page?.isForOwner === true && rights()?.all !== true) {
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
  const foreign = view === 'channel' ? foreignChannel : page?.notForForeign && notOfForeign;
  return <Lazy key={`${view} ${id} ${node}`} load={(implementationOf(node) && foreign) ?? load} />;
}
