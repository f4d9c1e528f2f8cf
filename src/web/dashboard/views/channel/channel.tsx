import type { ComponentChildren } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { hasClosingTransaction, hasEnded } from '../../../../../machines/channel/lifecycle.ts';
import type { Msat } from '../../../../../protocols/units.ts';
import { slotsText } from '../../../../api/slots-text.ts';
import { DOUBT_WARNINGS } from '../../../../common/doubt-warnings.ts';
import { perVbyte } from '../../../../common/feerates.ts';
import { msatOf, satToMsat } from '../../../../common/short-amounts.ts';
import { partId, type ChannelPart } from '../../../../devnet/cluster/dashboard-route.ts';
import { stateTitle } from '../../../statechart/titles.ts';
import { CloseChannel, ForceClose } from '../../actions/channel-actions.tsx';
import { SetPolicy } from '../../actions/policy-actions.tsx';
import { Rebalance } from '../../actions/route-actions.tsx';
import { ReplaceFunding, SpliceIn, SpliceOut } from '../../actions/splice-actions.tsx';
import { replace, route, routeNode } from '../../api/location.ts';
import { clusterMesh, currentClient, isViewed, nodeClient } from '../../api/server.ts';
import type { NodeClient } from '../../api/types.ts';
import { nameOr } from '../../lib/text.ts';
import { nodeInfo } from '../../state/node-info.ts';
import { Sat } from '../../ui/amount.tsx';
import { Badge } from '../../ui/badge.tsx';
import { Id } from '../../ui/id.tsx';
import { Facts, Panel } from '../../ui/panel.tsx';
import { Loaded, Warnings } from '../../ui/states.tsx';
import { useLoader } from '../../ui/use-loader.ts';
import { COVER_REFRESH_MS, CoverLine } from '../towers/cover-line.tsx';
import type { Ends } from './both-ends.tsx';
import { History } from './history.tsx';
import { Moments, type JournalReader } from './moments.ts';
import { shownNow, shownThen, type Detail, type Shown } from './shown.ts';
import { contributionPairs, FormerFundings, PendingDualFunding, PendingSplice } from './splices.tsx';
import { StateBadge } from './state-badge.tsx';
import { revealChart } from './timeline.tsx';
import { useLoaded } from './use-loaded.ts';

/** Shows one channel, either live or as it was after any entry of its journal. */
export function ChannelPage() {
  const client = currentClient();
  const id = route.value?.id ?? '';
  const loader = useLoader(
    `channel ${id}`,
    (abort) => client.call('channel', { channel: id }, abort),
    (event, node) =>
      isViewed(node) && (event.type === 'block' || ('channelId' in event && event.channelId?.startsWith(id) !== false)),
    COVER_REFRESH_MS,
  );
  return (
    <Loaded from={loader}>
      {(detail) => <Channel key={`${client.name} ${detail.channelId}`} client={client} detail={detail} />}
    </Loaded>
  );
}

const readerOf = (client: NodeClient, channel: string): JournalReader => ({
  journal: (from, limit, abort) => client.call('journal', { channel, from, limit }, abort),
  moment: (sequence, abort) => client.call('moment', { channel, sequence }, abort),
  transitions: (from, to, abort) => client.call('journaltransitions', { channel, from, to }, abort),
  messages: (place, abort) => client.call('journalmessages', { channel, ...place }, abort),
});

function endsOf(client: NodeClient, { nodeId, channelId }: Detail): Ends | string {
  const peer = clusterMesh.value?.nodes.find((node) => node.nodeId === nodeId);
  if (peer === undefined)
    return 'Only the peer has its journal. Ask for its audit file, and open it together with yours by “runnel audit view”.';
  if (peer.implementation !== undefined) return `${peer.name} cannot be shown: only Runnel nodes keep journals.`;
  if (peer.state !== 'up') return `${peer.name} cannot be shown: it is ${peer.state}.`;
  return {
    isLive: true,
    ourName: client.name ?? '',
    theirName: peer.name,
    theirs: readerOf(nodeClient(peer.name), channelId),
  };
}

function Channel({ client, detail }: { readonly client: NodeClient; readonly detail: Detail }) {
  const { channelId } = detail;
  const moments = useMemo(() => new Moments(readerOf(client, channelId)), [client, channelId]);
  const moment = moments.shown.value;
  const last = Math.max(detail.journalTail.at(-1)?.sequence ?? 0, (moment?.total ?? 1) - 1);
  const at = route.value?.at === undefined ? undefined : Math.min(route.value.at, last);
  // The present is told by the latest entry.
  const told = at ?? detail.journalTail.at(-1)?.sequence;
  useEffect(() => (told === undefined ? moments.leave() : moments.show(told)), [moments, told]);
  const goTo = (sequence: number | undefined): void => {
    const node = routeNode.value;
    const id = route.value?.id ?? channelId;
    replace({
      view: 'channel',
      id,
      ...(node !== undefined && { node }),
      ...(sequence !== undefined && { at: sequence }),
    });
  };
  const isPast = at !== undefined && moment !== undefined;
  const part = moment?.sequence === told ? (route.value?.query?.part as ChannelPart | undefined) : undefined;
  const summary = useLoaded((abort) => client.call('journalstory', { channel: channelId }, abort), `${last}`).data
    .value;
  // The story and the flow move the rest of the page when they arrive.
  const hasSummary = summary !== undefined;
  useEffect(() => (at === undefined ? undefined : revealChart()), [hasSummary]);
  useEffect(() => {
    const element = part && document.getElementById(partId(part));
    element?.querySelector('details')?.setAttribute('open', '');
    element?.scrollIntoView();
  }, [part, at, hasSummary]);
  // The chart waits for its sentence, so that both change together.
  const present = useHeldBack(detail, moment === undefined || moment.sequence === told);
  const peerName = nameOr(detail.alias, detail.nodeId);
  const shown = isPast ? shownThen(moment) : shownNow(present);
  return (
    <div class={`stack channel-page ${isPast ? 'past' : ''}`}>
      <Head client={client} detail={detail} shown={shown} isPast={isPast} />
      {!isPast && detail.doubt !== undefined && !hasClosingTransaction(detail.state) && (
        <Warnings texts={[DOUBT_WARNINGS[detail.doubt]]} />
      )}
      <History
        ends={endsOf(client, detail)}
        moments={moments}
        shown={shown}
        story={summary?.story}
        plot={summary?.plot}
        first={moment?.first ?? 0}
        last={last}
        at={at}
        endName="Now"
        onMove={goTo}
      >
        {!isPast && detail.splice !== undefined && <PendingSplice splice={detail.splice} />}
        {!isPast && detail.pending !== undefined && <PendingDualFunding pending={detail.pending} />}
        {!isPast && detail.cover !== undefined && <CoverLine cover={detail.cover} />}
      </History>
      <Terms detail={detail} shown={shown}>
        {!isPast && shown.state === 'normal' && (
          <div class="buttons">
            <SetPolicy client={client} channel={detail} peerName={peerName} />
            <Rebalance client={client} channel={detail} peerName={peerName} />
          </div>
        )}
      </Terms>
      {detail.formerFundings !== undefined && <FormerFundings outputs={detail.formerFundings} />}
    </div>
  );
}

function Head(props: {
  readonly client: NodeClient;
  readonly detail: Detail;
  readonly shown: Shown;
  readonly isPast: boolean;
}) {
  const { client, detail, shown, isPast } = props;
  const { channelId, alias, nodeId, splice } = detail;
  const { shortChannelId, state } = shown;
  const dualFunding = detail.pending?.dualFunding;
  const peerName = nameOr(alias, nodeId);
  const isOver = hasClosingTransaction(state) || hasEnded(state);
  return (
    <div class="page-head">
      <h1>Channel with {peerName}</h1>
      <StateBadge shown={shown} />
      {!isPast && detail.doubt !== undefined && (
        <Badge tone="warn">state {stateTitle(`doubt.${detail.doubt}`).toLowerCase()}</Badge>
      )}
      {!isPast && splice !== undefined && <Badge tone="busy">splice {splice.state}</Badge>}
      {shortChannelId !== undefined && <span class="mono muted">{shortChannelId}</span>}
      <Id of={channelId} what="channel id" />
      {!isPast && !isOver && (
        <div class="end buttons">
          {splice !== undefined && <ReplaceFunding client={client} what="splice" of={splice} />}
          {dualFunding !== undefined && <ReplaceFunding client={client} what="funding" of={dualFunding} />}
          {state === 'normal' && splice === undefined && nodeInfo.value?.signer === undefined && (
            <>
              <SpliceIn client={client} channel={detail} peerName={peerName} />
              <SpliceOut client={client} channel={detail} peerName={peerName} />
            </>
          )}
          {state === 'normal' && <CloseChannel client={client} channelId={channelId} peerName={peerName} />}
          <ForceClose client={client} channelId={channelId} peerName={peerName} />
        </div>
      )}
    </div>
  );
}

// Shows the terms that both sides agreed on when the channel was opened, and their fees for forwarding.

function Terms({
  detail,
  shown,
  children,
}: {
  readonly detail: Detail;
  readonly shown: Shown;
  readonly children: ComponentChildren;
}) {
  const { limits, policies, nodeId, fundingOutpoint, minimumDepth, opener, announced } = detail;
  const { fundingConfirmations, feeratePerKw } = shown;
  const capacityMsat = satToMsat(detail.capacitySat);
  return (
    <Panel title="Terms">
      <div class="stack">
        <Facts
          pairs={{
            Peer: <Id of={nodeId} what="node id" />,
            'Funding output': fundingOutpoint === undefined ? undefined : <Id of={fundingOutpoint} what="outpoint" />,
            Confirmations:
              fundingConfirmations < minimumDepth
                ? `${fundingConfirmations} of ${minimumDepth}`
                : `${fundingConfirmations} (${minimumDepth} were needed)`,
            'Opened by': opener === 'local' ? 'us' : 'the peer',
            ...(detail.pending?.dualFunding === undefined && contributionPairs(detail.dualFunding)),
            Announced: announced ? 'yes' : 'no',
            'Our SCID alias': detail.localScidAlias,
            "Peer's SCID alias": detail.remoteScidAlias,
            Type: detail.channelType?.join(', ').replaceAll('_', ' '),
            'Commitment feerate': detail.channelType?.includes('zero_fee_commitments')
              ? 'none: the side that broadcasts a commitment pays its fee by CPFP'
              : perVbyte(feeratePerKw),
          }}
        />
        <div class="grid">
          <Side title="Our requirements" capacityMsat={capacityMsat} limits={limits.local} policy={policies.local} />
          {limits.remote !== undefined && (
            <Side
              title="The peer's requirements"
              capacityMsat={capacityMsat}
              limits={limits.remote}
              policy={policies.remote}
            />
          )}
        </div>
        {children}
      </div>
    </Panel>
  );
}

interface SideProps {
  readonly title: string;
  readonly capacityMsat: Msat;
  readonly limits: Detail['limits']['local'];
  readonly policy: Detail['policies']['local'] | undefined;
}

function Side({ title, capacityMsat, limits, policy }: SideProps) {
  const inFlightMsat = msatOf(limits.maxHtlcValueInFlightMsat);
  const following = policy?.followsBalance;
  return (
    <div>
      <h3>{title}</h3>
      <Facts
        pairs={{
          'Dust limit': <Sat msat={satToMsat(limits.dustLimitSat)} />,
          'Channel reserve': <Sat msat={satToMsat(limits.channelReserveSat)} />,
          'Minimum HTLC': <Sat msat={msatOf(limits.htlcMinimumMsat)} />,
          'Maximum in flight': inFlightMsat > capacityMsat ? 'no limit' : <Sat msat={inFlightMsat} />,
          'Maximum HTLCs': slotsText(limits),
          'CSV delay (to_self_delay)': `${limits.toSelfDelay} blocks`,
          'Forwarding fee': policy && (
            <>
              <Sat msat={msatOf(policy.feeBaseMsat)} /> + {policy.feeProportionalMillionths} ppm
            </>
          ),
          'Balance-based fee':
            following &&
            `${following.minPpm} to ${following.maxPpm} ppm, tier ${following.step} of ${following.numSteps}`,
          'Inbound fee': policy?.inboundFeeBaseMsat && (
            <>
              <Sat msat={BigInt(policy.inboundFeeBaseMsat)} />, {policy.inboundFeeProportionalMillionths} ppm
            </>
          ),
          Forwards:
            policy?.forwarding === 'off'
              ? 'switched off'
              : policy && (
                  <>
                    <Sat msat={msatOf(policy.htlcMinimumMsat)} /> to <Sat msat={msatOf(policy.htlcMaximumMsat)} />
                  </>
                ),
          'CLTV delta': policy && `${policy.cltvExpiryDelta} blocks`,
        }}
      />
    </div>
  );
}

const LONGEST_MS = 1_000;

/** Returns the previous value until what belongs to the new one is ready, but for a second at most. */
function useHeldBack<Value>(value: Value, isReady: boolean): Value {
  const shown = useRef(value);
  const [isOverdue, setOverdue] = useState(false);
  if (isReady || isOverdue) shown.current = value;
  useEffect(() => {
    if (isReady) return setOverdue(false);
    const timer = setTimeout(() => setOverdue(true), LONGEST_MS);
    return () => clearTimeout(timer);
  }, [isReady]);
  return shown.current;
}
