/** Plays sound that arrives as numbers of 16 bits, the lower byte first. */
export class Sound {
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
