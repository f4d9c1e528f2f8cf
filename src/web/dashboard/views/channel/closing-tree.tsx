import { satToMsat } from '../../../../common/short-amounts.ts';
import { partId } from '../../../../devnet/cluster/dashboard-route.ts';
import { Sat } from '../../ui/amount.tsx';
import { Badge } from '../../ui/badge.tsx';
import { Id } from '../../ui/id.tsx';
import { Panel } from '../../ui/panel.tsx';
import type { Detail } from './shown.ts';

type Node = NonNullable<Detail['closingTree']>;

/**
 * Shows the transactions of a channel's end, from the funding to the wallet: which are on chain, what the others wait
 * for, and until when. The summary's flow tells a finished close, so its list can be folded.
 */
export function ClosingTree({ root, isFolded }: { readonly root: Node; readonly isFolded: boolean }) {
  return (
    <Panel title="On chain" id={partId('chain')}>
      <details open={!isFolded}>
        <summary>Each transaction and output</summary>
        <ul class="tree">
          <Branch node={root} />
        </ul>
      </details>
    </Panel>
  );
}

function Branch({ node }: { readonly node: Node }) {
  const {
    kind,
    what,
    txid,
    outpoint,
    amountSat,
    feeSat,
    confirmations,
    confirmationsNeeded,
    blockHeight,
    deadline,
    blocksLeft,
    isOurs,
    byTower = false,
    text,
    children,
  } = node;
  return (
    <li class={`${kind} ${isOurs || byTower ? 'ours' : 'not-ours'}`}>
      <div class="twig">
        <p>
          <strong>{what}</strong>
          {byTower && <Badge tone="good">tower</Badge>}
          {amountSat !== undefined && <Sat msat={satToMsat(amountSat)} />}
          {feeSat !== undefined && (
            <span class="muted">
              fee <Sat msat={satToMsat(feeSat)} />
            </span>
          )}
          {kind === 'transaction' && txid !== undefined && <Id of={txid} what="txid" />}
          {kind === 'output' && outpoint !== undefined && <Id of={outpoint} what="outpoint" />}
        </p>
        <p class="muted">
          <span class={deadline === undefined ? undefined : 'deadline'}>{text}</span>
          {blockHeight !== undefined && `; in block ${blockHeight}`}
        </p>
        {kind === 'transaction' && confirmationsNeeded > 0 && (
          <p class="confirmations">
            <progress
              max={confirmationsNeeded}
              value={Math.min(confirmations, confirmationsNeeded)}
              aria-label={`Confirmations of ${what}`}
            />
            {Math.min(confirmations, confirmationsNeeded)} of {confirmationsNeeded} confirmations
            {blocksLeft !== undefined && blocksLeft > 0 && `, ${blocksLeft} blocks left`}
          </p>
        )}
      </div>
      {children.length > 0 && (
        <ul>
          {children.map((child, index) => (
            <Branch key={index} node={child} />
          ))}
        </ul>
      )}
    </li>
  );
}
