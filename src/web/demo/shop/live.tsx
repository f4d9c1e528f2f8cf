import { useState } from 'preact/hooks';
import { Readings, type Reading } from './readings.tsx';
import { Card, type WareProps } from './ware.tsx';

/** This many readings are drawn. */
const KEPT = 60;

/** Weather that costs something while it flows. */
export function Live({ title, price, path, fetch, onEnd }: WareProps) {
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
