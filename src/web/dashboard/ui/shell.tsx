/** Shows the frame around every view: the links, the state of the node, and the node's name. */

import { effect, signal } from '@preact/signals';
import { labelOf } from '../../../devnet/cluster/choices.ts';
import { formatRoute, type View } from '../../../devnet/cluster/dashboard-route.ts';
import { connection } from '../api/events.ts';
import { go, hrefOf, route } from '../api/location.ts';
import { clusterMesh, isCluster, isPlayground, isTowerOnly, viewedNode } from '../api/server.ts';
import { signOut } from '../api/session.ts';
import { harmless } from '../lib/text.ts';
import { nodeInfo, notLeading } from '../state/node-info.ts';
import { rights } from '../state/rights.ts';
import { Badge, type Tone } from './badge.tsx';
import { isOffered, sectionOf, sections } from './pages.ts';
import { SearchForm } from './search-form.tsx';
import { clearToasts } from './toasts.tsx';

export function Header() {
  return (
    <header class="top screen-only">
      <a class="brand" href={formatRoute({ view: isCluster.value ? 'mesh' : 'overview' })}>
        <svg viewBox="0 0 32 32" width="22" height="22" aria-hidden="true">
          <path d="M3 12c6-6 9 6 15 0 4-4 7-3 11 0M3 21c6-6 9 6 15 0 4-4 7-3 11 0" />
        </svg>
        Runnel
      </a>
      {notLeading.value === undefined && (
        <nav aria-label="Views">
          {isCluster.value && (
            <PageLink
              view="overview"
              title="Cluster"
              isHere={route.value?.view === 'overview' && route.value.node === undefined}
            />
          )}
          {!isTowerOnly.value && <PageLink view="mesh" title="Mesh" isHere={route.value?.view === 'mesh'} />}
          {isCluster.value && <PageLink view="lessons" title="Lessons" isHere={route.value?.view === 'lessons'} />}
          {isCluster.value && <NodeChooser />}
          {sections.slice(0, isTowerOnly.value ? 1 : undefined).map((section) => {
            const [view] = section.pages.find(([each]) => isOffered(each)) ?? [];
            if (view === undefined) return null;
            const isHere =
              section === sectionOf(route.value?.view) && (!isCluster.value || route.value?.node !== undefined);
            return <PageLink key={view} view={view} title={section.title} isHere={isHere} node={viewedNode.value} />;
          })}
          <PageLink
            view="charts"
            title="Statecharts"
            isHere={route.value?.view === 'charts' || route.value?.view === 'chart'}
          />
        </nav>
      )}
      {!isTowerOnly.value && notLeading.value === undefined && <SearchForm />}
      <div class="top-end">
        <NodeState />
        <ThemeChooser />
        {!isPlayground.value && (
          <button
            type="button"
            class="quiet"
            onClick={() => {
              clearToasts();
              signOut();
            }}
          >
            Sign out
          </button>
        )}
      </div>
    </header>
  );
}

/** Links to the other pages of the section that is shown. */
export function Tabs() {
  const { view: here, node } = route.value ?? {};
  const section = sectionOf(here);
  const pages = section?.pages.filter(([view]) => isOffered(view)) ?? [];
  if (section === undefined || pages.length === 1 || here === section.detail) return null;
  return (
    <nav class="section-tabs screen-only" aria-label={section.title}>
      {pages.map(([view, title]) => (
        <PageLink key={view} view={view} title={title} isHere={view === here} node={node} />
      ))}
    </nav>
  );
}

/** Says why buttons are missing. */
export function LimitsNotice() {
  const can = rights()?.token?.can;
  if (can === undefined) return null;
  return <p class="limits muted">This token may only {can.join(' and ')}, so other actions are hidden.</p>;
}

function PageLink(props: {
  readonly view: View;
  readonly title: string;
  readonly isHere: boolean;
  readonly node?: string | undefined;
}) {
  const href = formatRoute({ view: props.view, ...(props.node !== undefined && { node: props.node }) });
  return (
    <a href={href} aria-current={props.isHere ? 'page' : undefined}>
      {props.title}
    </a>
  );
}

/** Chooses the node whose pages the links after it open. */
function NodeChooser() {
  const nodes = clusterMesh.value?.nodes ?? [];
  return (
    <select
      aria-label="Node"
      value={viewedNode.value}
      onChange={({ currentTarget }) => {
        const pages = sectionOf(route.value?.view)?.pages.map(([view]) => view) ?? [];
        const view = pages.find((page) => page === route.value?.view) ?? pages[0] ?? 'overview';
        go({ view, node: currentTarget.value });
      }}
    >
      {nodes.map((node) => (
        <option key={node.name} value={node.name}>
          {labelOf(node)}
        </option>
      ))}
    </select>
  );
}

const connections: Readonly<Record<typeof connection.value, { readonly tone: Tone; readonly text: string }>> = {
  connecting: { tone: 'busy', text: 'connecting' },
  live: { tone: 'good', text: 'live' },
  lost: { tone: 'bad', text: 'connection lost' },
};

const roleTones = { leader: 'good', standby: 'idle', paused: 'warn', refusing: 'bad' } as const;

function NodeState() {
  const { tone, text } = connections[connection.value];
  const info = nodeInfo.value;
  const height = isCluster.value ? clusterMesh.value?.blockHeight : info?.blockHeight;
  return (
    <p class="node-state" role="status">
      {!isCluster.value && info !== undefined && <strong>{harmless(info.alias, 32)}</strong>}
      {height !== undefined && notLeading.value === undefined && <span class="muted">block {height}</span>}
      {info?.failover !== undefined && <Badge tone={roleTones[info.failover.role]}>{info.failover.role}</Badge>}
      {isPlayground.value ? <Badge tone="good">play money</Badge> : <Badge tone={tone}>{text}</Badge>}
    </p>
  );
}

/** Warns that the page may be out of date, because the connection to the server is lost. */
export function LostNotice() {
  if (connection.value !== 'lost') return null;
  return (
    <p class="notice" role="alert">
      The connection is lost: this page may be out of date. It reconnects automatically.
    </p>
  );
}

export const homeHref = (): string => hrefOf({ view: 'overview' });

const KEY = 'runnel-theme';
const themes = ['auto', 'light', 'dark'] as const;
type Theme = (typeof themes)[number];

const stored = localStorage.getItem(KEY);
const theme = signal<Theme>(themes.find((known) => known === stored) ?? 'auto');

effect(() => {
  localStorage.setItem(KEY, theme.value);
  document.documentElement.dataset.theme = theme.value;
});

const titles: Readonly<Record<Theme, string>> = { auto: 'Auto', light: 'Light', dark: 'Dark' };

function ThemeChooser() {
  return (
    <select
      class="quiet"
      aria-label="Colours"
      value={theme.value}
      onChange={({ currentTarget }) => {
        theme.value = currentTarget.value as Theme;
      }}
    >
      {themes.map((known) => (
        <option key={known} value={known}>
          {titles[known]}
        </option>
      ))}
    </select>
  );
}
