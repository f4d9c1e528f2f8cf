/** Shows a channel's pending splice or dual funding, and the funding outputs that earlier splices have replaced. */
import { perVbyte } from '../../../../common/feerates.ts';
import { satToMsat } from '../../../../common/short-amounts.ts';
import { Sat } from '../../ui/amount.tsx';
import { Id } from '../../ui/id.tsx';
import { Facts, Panel, Table } from '../../ui/panel.tsx';
import type { Detail } from './shown.ts';

/** Shows an amount with its sign. */
function Change({ sat }: { readonly sat: string }) {
  const isNegative = sat.startsWith('-');
  return (
    <span class="amount">
      {isNegative ? '−' : sat === '0' ? '' : '+'}
      <Sat msat={satToMsat(isNegative ? sat.slice(1) : sat)} />
    </span>
  );
}

const ATTEMPTS = ['Attempt', { number: 'Feerate' }, { number: 'Fee' }, { number: 'Confirmations' }];

type Attempted = Pick<NonNullable<Detail['splice']>, 'txid' | 'attempts'>;

function Attempts({ label, of, depth }: { readonly label: string; readonly of: Attempted; readonly depth: string }) {
  return (
    <Table label={label} head={ATTEMPTS}>
      {of.attempts.map(({ txid, feeratePerKw, feeSat }) => (
        <tr key={txid}>
          <th scope="row">
            <Id of={txid} what="txid" />
          </th>
          <td class="number">{perVbyte(feeratePerKw)}</td>
          <td class="number">
            <Sat msat={satToMsat(feeSat)} />
          </td>
          <td class="number">{txid === of.txid ? depth : '–'}</td>
        </tr>
      ))}
    </Table>
  );
}

export const contributionPairs = (funding: Detail['dualFunding']) =>
  funding && {
    'Our contribution': <Sat msat={satToMsat(funding.localContributionSat)} />,
    "The peer's contribution": <Sat msat={satToMsat(funding.remoteContributionSat)} />,
    'Our funding fee': <Sat msat={satToMsat(funding.ownFeeSat)} />,
  };

export function PendingDualFunding({ pending }: { readonly pending: NonNullable<Detail['pending']> }) {
  const { dualFunding, text, confirmations, confirmationsNeeded } = pending;
  if (dualFunding === undefined) return null;
  const depth = confirmations === undefined ? '–' : `${confirmations} of ${confirmationsNeeded}`;
  return (
    <Panel title="Dual funding">
      <div class="stack">
        <Facts pairs={{ Now: text, ...contributionPairs(dualFunding) }} />
        <Attempts label="Attempts to fund the channel" of={dualFunding} depth={depth} />
      </div>
    </Panel>
  );
}

export function PendingSplice({ splice }: { readonly splice: NonNullable<Detail['splice']> }) {
  const { localChangeSat, remoteChangeSat, confirmations, confirmationsNeeded } = splice;
  return (
    <Panel title="Pending splice">
      <div class="stack">
        <Facts
          pairs={{
            Now: splice.text,
            'New capacity': <Sat msat={satToMsat(splice.capacitySat)} />,
            'Our balance': localChangeSat === '0' ? undefined : <Change sat={localChangeSat} />,
            "The peer's balance": remoteChangeSat === '0' ? undefined : <Change sat={remoteChangeSat} />,
            'Our fee': <Sat msat={satToMsat(splice.ownFeeSat)} />,
          }}
        />
        <Attempts label="Attempts of the splice" of={splice} depth={`${confirmations} of ${confirmationsNeeded}`} />
      </div>
    </Panel>
  );
}

const FORMER = [
  'Funding output',
  'Channel',
  { number: 'Capacity' },
  'Replaced by the splice',
  { number: 'Our change' },
  { number: 'Their change' },
  { number: 'Our fee' },
];

export function FormerFundings({ outputs }: { readonly outputs: NonNullable<Detail['formerFundings']> }) {
  return (
    <Panel title="Previous funding outputs">
      <Table label="Funding outputs that splices have replaced" head={FORMER}>
        {outputs.map((former) => (
          <tr key={former.fundingOutpoint}>
            <th scope="row">
              <Id of={former.fundingOutpoint} what="outpoint" />
            </th>
            <td class="mono">{former.shortChannelId ?? '–'}</td>
            <td class="number">
              <Sat msat={satToMsat(former.capacitySat)} />
            </td>
            <td>
              <Id of={former.spliceTxid} what="txid" />
            </td>
            <td class="number">
              <Change sat={former.localChangeSat} />
            </td>
            <td class="number">
              <Change sat={former.remoteChangeSat} />
            </td>
            <td class="number">
              <Sat msat={satToMsat(former.ownFeeSat)} />
            </td>
          </tr>
        ))}
      </Table>
    </Panel>
  );
}
