import { useEffect, useMemo, useState } from 'preact/hooks';
import { formatMsat } from '../../../common/amounts.ts';
import { payer } from '../../../sdk/pay/payer.ts';
import type { PaidResponse } from '../../../sdk/pay/payment.ts';
import { closeChannel } from '../../../sdk/pay/stream/close-channel.ts';
import { ChartView } from '../../dashboard/ui/chart/chart-view.tsx';

/** The station's view of the channel, as `runnel streams --json` shows it. */
interface StreamChannel {
  readonly state: string;
  readonly capacitySat: string;
  readonly paidMsat: string;
  readonly leftMsat: string;
}

const SHOW_MS = 200;
const CLOSING_MS = 10_000;
const MSAT_PER_SECOND = 1_000n;

/** A page that plays as long as it pays. The purse is all that it needs. */
export function Radio({ purse }: { readonly purse: string }) {
  const listener = useMemo(() => {
    try {
      return payer({ purse, budget: { perRequestSat: 20_000n } });
    } catch {
      return undefined;
    }
  }, [purse]);
  const [playing, setPlaying] = useState<AbortController>();
  const [answer, setAnswer] = useState<PaidResponse>();
  const [problem, setProblem] = useState<string>();
  const channel = useChannel();
  const [, setTick] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setTick((tick) => tick + 1), SHOW_MS);
    return () => clearInterval(timer);
  }, []);
  if (listener === undefined) {
    return (
      <main class="radio">
        <h1>Radio by the second</h1>
        <p>Open the link that the radio printed: it contains the spending key of the stream channel.</p>
      </main>
    );
  }
  const play = async (): Promise<void> => {
    const controller = new AbortController();
    setPlaying(controller);
    setProblem(undefined);
    let sound: Sound | undefined;
    try {
      const response = await listener.fetch('/radio', { signal: controller.signal });
      if (!response.ok) throw new Error(`The radio responded with status ${response.status}.`);
      setAnswer(response);
      sound = new Sound(Number(response.headers.get('x-sample-rate')));
      const reader = response.body?.getReader();
      for (let part = await reader?.read(); part?.done === false; part = await reader?.read()) sound.add(part.value);
    } catch (error) {
      if (!controller.signal.aborted) setProblem((error as Error).message);
    } finally {
      sound?.stop();
      setPlaying(undefined);
    }
  };
  const close = async (): Promise<void> => {
    playing?.abort();
    try {
      await closeChannel(purse, { fetch: (...request) => fetch(...request), timeoutMs: CLOSING_MS });
      await fetch('/block', { method: 'POST' });
    } catch (error) {
      setProblem((error as Error).message);
    }
  };
  const isOpen = channel === undefined || channel.state === 'open' || channel.state === 'funding';
  const leftMsat = BigInt(channel?.leftMsat ?? 0);
  return (
    <main class="radio">
      <h1>Radio by the second</h1>
      <p>
        While it plays, this page signs a payment for each second. Nothing crosses the Lightning network, and no third
        party is involved. A pause costs nothing.
      </p>
      <div class="grid">
        <section class="panel">
          <button
            type="button"
            class="play"
            disabled={!isOpen}
            onClick={() => (playing ? playing.abort() : void play())}
          >
            {playing === undefined ? 'Play' : 'Pause'}
          </button>
          <p class="spent" role="status">
            {formatMsat(answer?.payment?.msat ?? 0n)}
          </p>
          <p class="muted">for this session{playing !== undefined && ' so far'}, at 1 sat per second</p>
          {problem !== undefined && <p role="alert">{problem}</p>}
          {channel !== undefined && (
            <>
              <meter
                min={0}
                max={Number(channel.capacitySat) * 1_000}
                value={Number(leftMsat)}
                aria-label="What is left in the channel"
              />
              <p>
                {formatMsat(BigInt(channel.paidMsat))} paid in total, {formatMsat(leftMsat)} left: enough for{' '}
                {String(leftMsat / MSAT_PER_SECOND / 60n)} minutes
              </p>
              <button type="button" disabled={!isOpen} onClick={() => void close()}>
                Close the channel
              </button>
              {channel.state === 'closing' && (
                <p class="muted">
                  The station claims its earnings only if they are worth the transaction fee, from about 400 sat.
                  Otherwise the listener is refunded after the channel expires.
                </p>
              )}
            </>
          )}
        </section>
        <section class="panel">
          <h2>The channel, as the station sees it</h2>
          <ChartView name="stream-payee" value={channel?.state} label="Stream channel" />
        </section>
      </div>
    </main>
  );
}

/** Asks the station for its view of the channel, again and again. */
function useChannel(): StreamChannel | undefined {
  const [channel, setChannel] = useState<StreamChannel>();
  useEffect(() => {
    const ask = async (): Promise<void> => {
      const response = await fetch('/channel').catch(() => undefined);
      // There is no answer while the station knows no channel.
      const text = response?.ok === true ? await response.text() : '';
      if (text !== '') setChannel(JSON.parse(text) as StreamChannel);
    };
    void ask();
    const timer = setInterval(() => void ask(), 1_000);
    return () => clearInterval(timer);
  }, []);
  return channel;
}

/** Plays sound that arrives as numbers of 16 bits, the lower byte first. */
class Sound {
  readonly #context = new AudioContext();
  readonly #sampleRate: number;
  /** The time, on the clock of the sound, at which all that came so far has been played. */
  #endsAt = 0;
  /** Half a sample, if a part ended within one. */
  #rest = new Uint8Array();

  constructor(sampleRate: number) {
    this.#sampleRate = sampleRate;
  }

  add(part: Uint8Array): void {
    const bytes = new Uint8Array([...this.#rest, ...part]);
    const count = Math.floor(bytes.length / 2);
    this.#rest = bytes.slice(2 * count);
    if (count === 0) return;
    const view = new DataView(bytes.buffer);
    const buffer = this.#context.createBuffer(1, count, this.#sampleRate);
    const samples = buffer.getChannelData(0);
    for (let index = 0; index < count; index++) samples[index] = view.getInt16(2 * index, true) / 0x8000;
    const source = this.#context.createBufferSource();
    source.buffer = buffer;
    source.connect(this.#context.destination);
    this.#endsAt = Math.max(this.#endsAt, this.#context.currentTime);
    source.start(this.#endsAt);
    this.#endsAt += buffer.duration;
  }

  stop(): void {
    void this.#context.close();
  }
}
