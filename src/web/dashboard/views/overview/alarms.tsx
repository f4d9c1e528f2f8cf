import { useSignal } from '@preact/signals';
import { firstAlarms } from '../../../../common/alarms/first-alarms.ts';
import { formatRoute, type View } from '../../../../devnet/cluster/dashboard-route.ts';
import type { AlarmCode } from '../../../../features/all/contract.ts';
import { Deposit } from '../../actions/wallet-actions.tsx';
import { route, routeNode } from '../../api/location.ts';
import { isTowerOnly, nodeClient } from '../../api/server.ts';
import type { Output } from '../../api/types.ts';
import { nodeInfo, notLeading } from '../../state/node-info.ts';
import { withCode } from '../../ui/states.tsx';
import { Ago } from '../../ui/time.tsx';

type Alarm = Output<'overview'>['alarms'][number];

const NEED_COINS: readonly string[] = ['fee_reserve_low', 'no_fee_coins', 'unbacked_stopped'] satisfies AlarmCode[];

/** The page on which the owner deals with an alarm, and the text of the button that leads there. */
const PAGES: Readonly<Record<string, readonly [View, string]>> = {
  backup_outdated: ['backup', 'Go to the backup'],
  restore_failed: ['backup', 'Go to the backup'],
  broadcast_rejected: ['wallet', 'Go to the wallet'],
  unconfirmed: ['wallet', 'Go to the wallet'],
  inbound_low: ['liquidity', 'Buy a channel'],
  provider_cheated: ['liquidity', 'See the purchases'],
  sale_refused: ['liquidity', 'See the sales'],
  stream_late: ['streams', 'See the streams'],
  stream_lost: ['streams', 'See the streams'],
  webhook_failing: ['webhooks', 'See the webhooks'],
} satisfies Partial<Record<AlarmCode, readonly [View, string]>>;

/** Shows the problems that the node cannot solve by itself. Advice for the command line is folded away. */
export function Alarms({
  alarms,
  node = routeNode.value,
}: {
  readonly alarms: readonly Alarm[];
  readonly node?: string | undefined;
}) {
  const showsAll = useSignal(false);
  if (alarms.length === 0) return null;
  const { shown, rest } = showsAll.value ? { shown: alarms, rest: undefined } : firstAlarms(alarms);
  return (
    <section class="alarms" aria-label={node === undefined ? 'Alarms' : `Alarms of ${node}`}>
      {shown.map((alarm) => {
        const { code, message, channelId, sinceMs, advice, mild } = alarm;
        // The first clause says what is wrong, and the rest what follows from it.
        const [, problem = message, effect] = /^(.{40,}?): (.+)$/s.exec(message) ?? [];
        return (
          <div key={`${code} ${channelId}`} class={mild ? 'alarm mild' : 'alarm'}>
            <p class="warning">
              {node !== routeNode.value && <strong>At {node}: </strong>}
              {withCode(problem)}
            </p>
            {!isTowerOnly.value && notLeading.value === undefined && <Remedy alarm={alarm} node={node} />}
            <details open={!advice.includes('`')}>
              <summary>
                Details, since <Ago timeMs={sinceMs} />
              </summary>
              {effect !== undefined && <p class="warning">{withCode(effect)}.</p>}
              <p class="warning">{withCode(advice)}.</p>
            </details>
          </div>
        );
      })}
      {rest !== undefined && (
        <button type="button" onClick={() => (showsAll.value = true)}>
          Show {rest}
        </button>
      )}
    </section>
  );
}

function Remedy({ alarm: { code, channelId }, node }: { readonly alarm: Alarm; readonly node: string | undefined }) {
  // A node with a validating signer cannot buy channels, and its deposit addresses come from the signer's machine.
  const hasSigner = nodeInfo.value?.signer !== undefined;
  const [view, text] = (hasSigner && code === 'inbound_low' ? undefined : PAGES[code]) ?? [];
  const of = node === undefined ? {} : { node };
  return (
    <div class="buttons">
      {NEED_COINS.includes(code) && !hasSigner && <Deposit client={nodeClient(node)} />}
      {view !== undefined && view !== route.value?.view && (
        <a class="button" href={formatRoute({ view, ...of })}>
          {text}
        </a>
      )}
      {channelId !== undefined && (
        <a class="button" href={formatRoute({ view: 'channel', id: channelId, ...of })}>
          See the channel
        </a>
      )}
    </div>
  );
}
