/** Shows how a cluster's chain is set, and offers the commands for chain and time. Its server checks what is typed. */
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { perVbyte } from '../../../common/feerates.ts';
import { autoMineText, durationText, feesText } from '../../../devnet/cluster/chain/texts.ts';
import { MAX_REORG_DEPTH } from '../../../devnet/cluster/choices.ts';
import { send } from '../api/request.ts';
import { clusterMesh, isPlayground } from '../api/server.ts';
import type { ClusterMesh } from '../api/types.ts';
import { counted } from '../lib/text.ts';
import { Field, FormAction } from '../ui/action.tsx';
import { control } from './cluster-actions.tsx';

type Rules = NonNullable<ClusterMesh['chainRules']>;

/** Text that is no whole number stays text, which the server refuses with its reason. */
const numberIn = (text = ''): number | string => (/^\s*[0-9]{1,9}\s*$/.test(text) ? Number(text) : text);

const rulesOf = ({ chainRules, blockIntervalSeconds: everySeconds }: ClusterMesh): Rules =>
  chainRules ?? { autoMine: { everySeconds, whenWaiting: false }, fees: {}, withheld: [], warpedSeconds: 0 };

export function ChainControls() {
  const mesh = clusterMesh.value;
  if (mesh?.phase !== 'ready') return null;
  const rules = rulesOf(mesh);
  const facts = [
    autoMineText(rules.autoMine),
    feesText(rules.fees),
    rules.withheld.length > 0 && `miners withhold ${counted(rules.withheld.length, 'transaction')}`,
    rules.warpedSeconds > 0 && `the clocks were warped by ${durationText(rules.warpedSeconds)}`,
  ];
  return (
    <section class="panel" aria-labelledby="chain-title">
      <header>
        <h2 id="chain-title">Chain and time</h2>
      </header>
      <div class="stack">
        <p class="muted">
          Block {mesh.blockHeight}: {facts.filter(Boolean).join('; ')}.
        </p>
        <div class="buttons">
          <Faucet example={mesh.nodes[0]?.name ?? ''} />
          <AutoMine {...rules.autoMine} />
          <FeeSpike fees={rules.fees} isEmbedded={mesh.chain === 'embedded'} />
          <Withhold />
          <Reorg />
          {!isPlayground.value && <Warp />}
        </div>
      </div>
    </section>
  );
}

function Faucet({ example }: { readonly example: string }) {
  return (
    <FormAction
      title="Faucet"
      button="Faucet …"
      submit="Send"
      act={async ({ to, amountSat, confirm }) => {
        await send('POST', '/cluster/faucet', { to, amountSat, confirm: confirm !== undefined });
        return 'The faucet has paid';
      }}
    >
      <Field name="to" label="To" value={example} required hint="The name of a node, or an address" />
      <Field name="amountSat" label="Amount" value="1000000" required hint="In sat, or such as 0.5 btc" />
      <label>
        <input type="checkbox" name="confirm" defaultChecked /> Mine a block to confirm the payment
      </label>
    </FormAction>
  );
}

function AutoMine({ everySeconds, whenWaiting }: Rules['autoMine']) {
  return (
    <FormAction
      title="Automatic blocks"
      button="Automatic blocks …"
      submit="Set"
      act={async ({ seconds, waiting }) => {
        const how = { everySeconds: numberIn(seconds || '0'), whenWaiting: waiting !== undefined };
        return `Now ${autoMineText(rulesOf(await control('/cluster/automine', how)).autoMine)}`;
      }}
    >
      <Field
        name="seconds"
        label="Seconds between blocks"
        inputMode="numeric"
        value={String(everySeconds)}
        hint="0 for none"
      />
      <label>
        <input type="checkbox" name="waiting" defaultChecked={whenWaiting} /> Mine six blocks whenever a transaction
        enters the mempool
      </label>
    </FormAction>
  );
}

function FeeSpike({ fees, isEmbedded }: { readonly fees: Rules['fees']; readonly isEmbedded: boolean }) {
  const field = (name: keyof Rules['fees'], label: string) => {
    const perKw = fees[name];
    return (
      <Field name={name} label={label} inputMode="decimal" value={perKw === undefined ? '' : String(perKw / 250)} />
    );
  };
  return (
    <FormAction
      title="Fee spike"
      button="Fee spike …"
      submit="Set"
      act={async (fields) => {
        const given = Object.entries(fields)
          .filter(([, text]) => text.trim() !== '')
          .map(([name, text]) => [name, /[a-z]/i.test(text) ? text : `${text}sat/vB`]);
        return `Now ${feesText(rulesOf(await control('/cluster/fees', Object.fromEntries(given))).fees)}`;
      }}
    >
      <p>
        Leave all empty to end the spike.
        {!isEmbedded && ' A bitcoind derives its estimates and the minimum of its mempool from real transactions.'}
      </p>
      {field('miners', 'Minimum feerate to be mined (sat/vB)')}
      {isEmbedded && field('minimum', 'Minimum mempool feerate (sat/vB)')}
      {isEmbedded && field('estimate', 'Fee estimate for the nodes (sat/vB)')}
    </FormAction>
  );
}

function Withhold() {
  return (
    <FormAction
      title="Withhold a transaction"
      button="Withhold …"
      submit="Withhold"
      act={async ({ txid, blocks }) => {
        await control('/cluster/withhold', { txid, blocks: numberIn(blocks) });
        return Number(blocks) === 0
          ? 'Miners accept the transaction again'
          : `Miners leave the transaction out of ${counted(Number(blocks), 'block')}`;
      }}
    >
      <WaitingTransaction />
      <Field
        name="blocks"
        label="For blocks"
        inputMode="numeric"
        value="6"
        required
        hint="0 releases the transaction"
      />
    </FormAction>
  );
}

/** Offers the transactions of the mempool. It is made when its dialog opens, and asks for them then. */
function WaitingTransaction() {
  const mempool = useSignal<readonly { readonly txid: string; readonly feeratePerKw: number }[]>([]);
  useEffect(() => {
    // Without the list, a txid can still be pasted.
    void send('GET', '/cluster/chain').then(
      (chain) => (mempool.value = (chain as { mempool: typeof mempool.value }).mempool),
      () => {},
    );
  }, [mempool]);
  return (
    <div class="field">
      <label for="field-txid">Txid ({mempool.value.length} in the mempool)</label>
      <input id="field-txid" name="txid" list="waiting-txids" required autocomplete="off" spellcheck={false} />
      <datalist id="waiting-txids">
        {mempool.value.map(({ txid, feeratePerKw }) => (
          <option key={txid} value={txid} label={perVbyte(feeratePerKw)} />
        ))}
      </datalist>
    </div>
  );
}

function Reorg() {
  return (
    <FormAction
      title="Reorg"
      button="Reorg …"
      submit="Replace"
      act={async ({ depth }) => {
        const { blockHeight } = await control('/cluster/reorg', { depth: numberIn(depth) });
        return `The new branch ends at block ${blockHeight}`;
      }}
    >
      <p>
        Replaces the latest blocks with a branch of empty blocks that is one block longer. The transactions of the
        replaced blocks return to the mempool.
      </p>
      <Field
        name="depth"
        label="Depth"
        inputMode="numeric"
        value="1"
        required
        hint={`1 to ${MAX_REORG_DEPTH} blocks`}
      />
    </FormAction>
  );
}

function Warp() {
  return (
    <FormAction
      title="Warp"
      button="Warp …"
      submit="Warp"
      act={async ({ by }) =>
        `The clocks are ${durationText(rulesOf(await control('/cluster/warp', { by })).warpedSeconds)} ahead`
      }
    >
      <p>All nodes stop, and start again at the later time. One block is mined then. The clocks cannot be set back.</p>
      <Field name="by" label="Forward by" value="1 day" required hint="Such as 90s, 3 hours or 2 weeks" />
    </FormAction>
  );
}
