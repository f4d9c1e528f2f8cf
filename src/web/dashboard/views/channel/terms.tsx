/** Shows the terms that both sides agreed on when the channel was opened, and their fees for forwarding. */
import type { Msat } from '../../../../../protocols/units.ts';
import { msatOf, satToMsat } from '../../../../common/short-amounts.ts';
import { Sat } from '../../ui/amount.tsx';
import { Id } from '../../ui/id.tsx';
import { Facts, Panel } from '../../ui/panel.tsx';
import type { Detail, Shown } from './shown.ts';

export function Terms({ detail, shown }: { readonly detail: Detail; readonly shown: Shown }) {
  const { limits, policies, nodeId, fundingOutpoint, minimumDepth, opener, announced } = detail;
  const { fundingConfirmations, feeratePerKw } = shown;
  const capacityMsat = satToMsat(detail.capacitySat);
  return (
    <Panel title="Terms">
      <div class="stack">
        <Facts
          pairs={{
            Peer: <Id of={nodeId} what="node id" />,
            Funding: fundingOutpoint === undefined ? undefined : <Id of={fundingOutpoint} what="outpoint" />,
            Confirmations:
              fundingConfirmations < minimumDepth
                ? `${fundingConfirmations} of ${minimumDepth}`
                : `${fundingConfirmations} (${minimumDepth} were needed)`,
            'Opened by': opener === 'local' ? 'us' : 'the peer',
            Announced: announced ? 'yes' : 'no',
            'Alias that we made': detail.localScidAlias,
            'Alias that the peer made': detail.remoteScidAlias,
            'Commitment feerate': `${feeratePerKw} sat/kw`,
          }}
        />
        <div class="grid">
          <Side title="We ask" capacityMsat={capacityMsat} limits={limits.local} policy={policies.local} />
          {limits.remote !== undefined && (
            <Side title="The peer asks" capacityMsat={capacityMsat} limits={limits.remote} policy={policies.remote} />
          )}
        </div>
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
          'Reserve to keep': <Sat msat={satToMsat(limits.channelReserveSat)} />,
          'HTLC at least': <Sat msat={msatOf(limits.htlcMinimumMsat)} />,
          'In flight at most': inFlightMsat > capacityMsat ? 'no limit' : <Sat msat={inFlightMsat} />,
          'HTLCs at most': limits.maxAcceptedHtlcs,
          'Delay of own money': `${limits.toSelfDelay} blocks`,
          'Forwarding fee': policy && (
            <>
              <Sat msat={msatOf(policy.feeBaseMsat)} /> + {policy.feeProportionalMillionths} ppm
            </>
          ),
          'Follows the balance':
            following &&
            `${following.minPpm} to ${following.maxPpm} ppm, step ${following.step} of ${following.numSteps}`,
          'CLTV delta': policy && `${policy.cltvExpiryDelta} blocks`,
        }}
      />
    </div>
  );
}
