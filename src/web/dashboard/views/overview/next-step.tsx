/** Leads the owner of a new node to its first payment. */
import type { ComponentChildren } from 'preact';
import { DownloadBackup, lastDownload } from '../../actions/backup-actions.tsx';
import { OpenChannel } from '../../actions/channel-actions.tsx';
import { Deposit } from '../../actions/wallet-actions.tsx';
import { hrefOf } from '../../api/location.ts';
import type { NodeClient, Output } from '../../api/types.ts';
import { Id } from '../../ui/id.tsx';
import { Panel } from '../../ui/panel.tsx';

const STAGES = ['Deposit', 'Channel', 'Backup', 'Inbound liquidity', 'First payment'] as const;

interface Step {
  readonly stage: (typeof STAGES)[number];
  readonly title: string;
  readonly text: ComponentChildren;
  readonly action?: ComponentChildren;
}

function stepOf(client: NodeClient, overview: Output<'overview'>): Step {
  const { onchain, liquidity, nodeId } = overview;
  const buy = <a href={hrefOf({ view: 'liquidity' })}>buy a channel</a>;
  const open = liquidity.filter(({ state }) => state === 'normal');
  if (open.length === 0) {
    if (liquidity.some(({ state }) => state === 'confirming'))
      return {
        stage: 'Channel',
        title: 'wait for the channel',
        text: 'Its funding needs some confirmations, usually 3. That takes about half an hour.',
      };
    if (onchain.confirmedSat !== '0' || onchain.reservedSat !== '0')
      return {
        stage: 'Channel',
        title: 'open a channel',
        text: 'Choose a peer that is well connected and always online. The money in the channel stays yours.',
        action: <OpenChannel client={client} class="primary" />,
      };
    if (onchain.unconfirmedSat !== '0' || onchain.immatureSat !== '0')
      return {
        stage: 'Deposit',
        title: 'wait for the coins',
        text: 'They need more blocks before they can fund a channel.',
      };
    return {
      stage: 'Deposit',
      title: 'deposit bitcoin',
      text: (
        <>
          The node needs coins to open a channel and to pay on-chain fees. Write down the seed's words first. To be paid
          without any coins, {buy}.
        </>
      ),
      action: <Deposit client={client} />,
    };
  }
  if (lastDownload(overview).numMissing > 0)
    return {
      stage: 'Backup',
      title: 'save the backup',
      text: "With the seed, it recovers the money in your channels if the node's disk is lost.",
      action: <DownloadBackup client={client} />,
    };
  if (open.every(({ connection }) => connection !== 'online'))
    return {
      stage: 'Channel',
      title: 'wait for a peer',
      text: 'No channel has its peer online, so the node can neither send nor receive.',
    };
  if (overview.receivableMsat !== '0')
    return {
      stage: 'First payment',
      title: 'receive a payment',
      text: 'The node is ready. Press Receive, and let the payer scan the code.',
    };
  const text = (
    <>
      The node can send, but not yet receive. Spend from a channel, {buy}, or ask a peer to open one to{' '}
      <Id of={nodeId} what="node id" />.
    </>
  );
  return { stage: 'Inbound liquidity', title: 'get inbound liquidity', text };
}

/** Shows nothing once the node has been paid or has forwarded, or has paid and can receive. */
export function NextStep({ client, overview }: { readonly client: NodeClient; readonly overview: Output<'overview'> }) {
  const { invoices, forwards, payments, receivableMsat, sync } = overview;
  const isAtWork = invoices.paid + forwards.settled > 0 || (payments.succeeded > 0 && receivableMsat !== '0');
  // A node that still reads the chain may not have found its coins.
  if (isAtWork || sync !== undefined) return null;
  const { stage, title, text, action } = stepOf(client, overview);
  const stages = (
    <ol class="stages">
      {STAGES.map((each) => (
        <li key={each} aria-current={each === stage ? 'step' : undefined}>
          {each}
        </li>
      ))}
    </ol>
  );
  return (
    <Panel title={`Next step: ${title}`} class="next-step" aside={stages}>
      <div class="buttons">
        <p>{text}</p>
        {action}
      </div>
    </Panel>
  );
}
