import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { formatMsat } from '../../../common/amounts.ts';
import type { Payer } from '../../../sdk/pay/payer.ts';
import { Readings, readingsOf, type Reading } from './readings.tsx';

interface Bought {
  readonly readings: readonly Reading[];
  readonly msat: bigint;
}

export interface WareProps {
  readonly title: string;
  readonly price: string;
  readonly path: string;
  readonly fetch: Payer['fetch'];
  /** Called when something may have been spent. */
  readonly onEnd: () => Promise<void>;
}

/** Something that one request buys. */
export function Ware({ title, price, path, fetch, onEnd }: WareProps) {
  const [bought, setBought] = useState<Bought | Error | 'waiting'>();
  const click = async (): Promise<void> => {
    setBought('waiting');
    try {
      const answer = await fetch(path);
      setBought({ readings: readingsOf(await answer.text()), msat: answer.payment?.msat ?? 0n });
    } catch (error) {
      setBought(error as Error);
    }
    await onEnd();
  };
  return (
    <Card title={title} price={price}>
      <button type="button" disabled={bought === 'waiting'} onClick={() => void click()}>
        Buy
      </button>
      {bought instanceof Error && <p role="alert">{bought.message}</p>}
      {typeof bought === 'object' && 'readings' in bought && (
        <>
          <Readings readings={bought.readings} />
          <p class="muted">It cost {formatMsat(bought.msat)}.</p>
        </>
      )}
    </Card>
  );
}

export function Card({
  title,
  price,
  children,
}: {
  readonly title: string;
  readonly price: string;
  readonly children: ComponentChildren;
}) {
  return (
    <section class="panel">
      <header>
        <h2>{title}</h2>
        <span class="muted">{price}</span>
      </header>
      {children}
    </section>
  );
}
