import { useMemo, useState } from 'preact/hooks';
import { formatMsat } from '../../../common/amounts.ts';
import { payer } from '../../../sdk/pay/payer.ts';
import type { Address } from './address.ts';
import { Readings, type Reading } from './readings.tsx';
import { Card, Ware, type WareProps } from './ware.tsx';

/** A page of a shop. All that it needs to pay is the line with `payer`. */
export function Shop({ node, token, names, dashboard }: Address) {
  const purse = useMemo(() => (token === '' ? undefined : payer({ node, token, budget: { perRequestSat: 100n } })), []);
  const [leftMsat, setLeftMsat] = useState(0n);
  const [refund, setRefund] = useState<string>();
  if (purse === undefined) {
    return (
      <main class="shop">
        <h1>Weather for millisatoshis</h1>
        <p>Open the link that the shop printed: it has the token that pays.</p>
      </main>
    );
  }
  const showCredit = async (): Promise<void> => {
    const here = (await purse.credits()).find(({ host }) => host === location.host);
    setLeftMsat(here?.leftMsat ?? 0n);
  };
  const takeBack = async (): Promise<void> => {
    try {
      const { refundedMsat } = await purse.refund(location.host);
      setRefund(`${formatMsat(refundedMsat)} refunded.`);
    } catch (error) {
      setRefund((error as Error).message);
    }
    await showCredit();
  };
  return (
    <main class="shop">
      <h1>Weather for millisatoshis</h1>
      <p>
        Each button buys with play money from a Lightning node on this machine. The first purchase prepays 10 sat of
        credit, and each purchase is deducted from that credit.
      </p>
      <div class="grid">
        <Ware title="The weather now" price="0.25 sat" path="/now" fetch={purse.fetch} onEnd={showCredit} />
        <Ware
          title="The last 12 hours"
          price="0.1 sat an hour"
          path="/past?hours=12"
          fetch={purse.fetch}
          onEnd={showCredit}
        />
        <Live title="Live weather" price="0.5 sat a second" path="/live" fetch={purse.fetch} onEnd={showCredit} />
      </div>
      <p>
        You have <strong>{formatMsat(leftMsat)}</strong> left at the shop.{' '}
        {leftMsat > 0n && (
          <button type="button" onClick={() => void takeBack()}>
            Refund the credit
          </button>
        )}{' '}
        <span role="status">{refund}</span>
      </p>
      {dashboard !== undefined && (
        <p>
          See the money:{' '}
          {names.map((name) => (
            <a key={name} href={`${dashboard}&to=/@${name}/trade`} target="_blank">
              {name}
            </a>
          ))}
        </p>
      )}
    </main>
  );
}

/** This many readings are drawn. */
const KEPT = 60;

/** Weather that costs something while it flows. */
function Live({ title, price, path, fetch, onEnd }: WareProps) {
  const [readings, setReadings] = useState<readonly Reading[]>([]);
  const [problem, setProblem] = useState<string>();
  const [stop, setStop] = useState<AbortController>();
  const listen = async (): Promise<void> => {
    const controller = new AbortController();
    setStop(controller);
    setProblem(undefined);
    try {
      const { body } = await fetch(path, { signal: controller.signal });
      const reader = body?.getReader();
      const decoder = new TextDecoder();
      let rest = '';
      for (let part = await reader?.read(); part?.done === false; part = await reader?.read()) {
        const lines = (rest + decoder.decode(part.value, { stream: true })).split('\n');
        rest = lines.pop() ?? '';
        const heard = lines.map((line) => JSON.parse(line) as Reading);
        setReadings((before) => [...heard.toReversed(), ...before].slice(0, KEPT));
      }
    } catch (error) {
      if (!controller.signal.aborted) setProblem((error as Error).message);
    } finally {
      setStop(undefined);
      await onEnd();
    }
  };
  return (
    <Card title={title} price={price}>
      <button type="button" onClick={() => (stop === undefined ? void listen() : stop.abort())}>
        {stop === undefined ? 'Listen' : 'Stop'}
      </button>
      {problem !== undefined && <p role="alert">{problem}</p>}
      <Readings readings={readings} />
    </Card>
  );
}
