/** Leads the owner of a new node to its first payment. */
import type { ComponentChildren } from 'preact';
import { depositAddress } from '../../../../common/deposit-address.ts';
import { msatOf } from '../../../../common/short-amounts.ts';
import { DownloadBackup, lastDownload } from '../../actions/backup-actions.tsx';
import { OpenChannel } from '../../actions/channel-actions.tsx';
import { Deposit } from '../../actions/wallet-actions.tsx';
import { hrefOf } from '../../api/location.ts';
import { isViewed } from '../../api/server.ts';
import type { NodeClient, Output } from '../../api/types.ts';
import { Sat } from '../../ui/amount.tsx';
import { Id } from '../../ui/id.tsx';
import { Panel } from '../../ui/panel.tsx';
import { withCode } from '../../ui/states.tsx';
import { useLoader } from '../../ui/use-loader.ts';

const STAGES = ['Deposit', 'Channel', 'Backup', 'Inbound liquidity', 'First payment'] as const;
/** No event tells that a provider has begun to sell. */
const RECEIVABLE_REFRESH_MS = 10_000;

interface Step {
  readonly stage: (typeof STAGES)[number];
  readonly title: string;
  readonly text: ComponentChildren;
  readonly action?: ComponentChildren;
}

function stepOf(client: NodeClient, overview: Output<'overview'>, { channels, purchase }: Output<'receivable'>): Step {
  const { onchain, liquidity, nodeId } = overview;
  const buy = <a href={hrefOf({ view: 'liquidity' })}>buy a channel</a>;
  const open = liquidity.filter(({ state }) => state === 'normal');
  if (channels === undefined && purchase !== undefined)
    return {
      stage: 'First payment',
      title: 'receive a payment',
      text: (
        <>
          Write down the seed phrase, and press Receive. A payment of at least <Sat msat={msatOf(purchase.minMsat)} />{' '}
          buys the channel that the node needs, and the LSP deducts the price from that payment.
        </>
      ),
    };
  if (open.length === 0) {
    if (liquidity.some(({ state }) => state === 'confirming'))
      return {
        stage: 'Channel',
        title: 'wait for the channel',
        text: 'The funding transaction needs some confirmations, usually 3. That takes about half an hour.',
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
        title: 'wait for the deposit',
        text: `Your deposit is on its way. It can fund a channel once it ${onchain.unconfirmedSat === '0' ? 'has 100 confirmations' : 'confirms'}.`,
        action: onchain.hasSigner ? undefined : <Deposit client={client} />,
      };
    const note = onchain.depositNote === undefined ? '' : ` Note: ${onchain.depositNote}.`;
    if (onchain.hasSigner)
      return {
        stage: 'Deposit',
        title: 'deposit bitcoin',
        text: withCode(
          `The node needs on-chain funds to open a channel and to pay on-chain fees. Send them to ${depositAddress(true)}.${note}`,
        ),
      };
    return {
      stage: 'Deposit',
      title: 'deposit bitcoin',
      text: (
        <>
          The node needs on-chain funds to open a channel and to pay on-chain fees. Write down the seed phrase first. To
          be paid without a deposit, {buy}.{note}
        </>
      ),
      action: <Deposit client={client} />,
    };
  }
  if (lastDownload(overview).numMissing > 0)
    return {
      stage: 'Backup',
      title: 'save the backup',
      text: "Together with the seed, the static channel backup recovers the funds in your channels if the node's disk is lost.",
      action: <DownloadBackup client={client} />,
    };
  if (open.every(({ connection }) => connection !== 'online'))
    return {
      stage: 'Channel',
      title: 'wait for a peer',
      text: 'All channel peers are offline, so the node can neither send nor receive.',
    };
  if (channels !== undefined)
    return {
      stage: 'First payment',
      title: 'receive a payment',
      text: 'The node is ready. Press Receive, and let the payer scan the code.',
    };
  const text = (
    <>
      The node can send, but not yet receive. Spend from a channel, {!onchain.hasSigner && <>{buy}, </>}or ask a peer to
      open one to <Id of={nodeId} what="node id" />.
    </>
  );
  return { stage: 'Inbound liquidity', title: 'get inbound liquidity', text };
}

/** Shows nothing once the node has been paid or has forwarded, or has paid and can receive. */
export function NextStep({ client, overview }: { readonly client: NodeClient; readonly overview: Output<'overview'> }) {
  const { invoices, forwards, payments, receivableMsat, sync } = overview;
  const isAtWork = invoices.paid + forwards.settled > 0 || (payments.succeeded > 0 && receivableMsat !== '0');
  // A node that still reads the chain may not have found its coins.
  return isAtWork || sync !== undefined ? null : <StepPanel client={client} overview={overview} />;
}

function StepPanel({ client, overview }: { readonly client: NodeClient; readonly overview: Output<'overview'> }) {
  // The node may have to ask providers for their prices, and the rest of the page does not wait for that.
  const receivable = useLoader(
    'receivable',
    (abort) => client.call('receivable', {}, abort),
    (_, node) => isViewed(node),
    RECEIVABLE_REFRESH_MS,
  ).data.value;
  if (receivable === undefined) return null;
  const { stage, title, text, action } = stepOf(client, overview, receivable);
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
