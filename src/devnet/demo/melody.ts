/** A tune without end, as numbers. */

/** So many samples make a second. Each is a signed number of 16 bits, the lower byte first. */
export const SAMPLE_RATE = 16_000;

/** Half tones above the A of 220 Hz, in a scale in which all notes sound well together. */
const SCALE = [0, 3, 5, 7, 10, 12, 15, 17, 19, 22];
const NOTES = [4, 6, 7, 5, 8, 7, 4, 2, 3, 5, 7, 9, 8, 6, 5, 3];
const NOTE_SAMPLES = SAMPLE_RATE / 4;

/** Returns the samples of a part of the tune, which begins with sample number `from`. */
export function melody(from: number, samples: number): Uint8Array {
  const bytes = new DataView(new ArrayBuffer(2 * samples));
  for (let index = 0; index < samples; index++) {
    bytes.setInt16(2 * index, Math.round(12_000 * (voice(from + index, 1) + voice(from + index, 4) / 2)), true);
  }
  return new Uint8Array(bytes.buffer);
}

/** One of the tune's two voices. The one of a longer `length` is an octave lower. */
function voice(sample: number, length: number): number {
  const note = Math.floor(sample / (NOTE_SAMPLES * length));
  const at = (sample % (NOTE_SAMPLES * length)) / SAMPLE_RATE;
  const tone = SCALE[NOTES[note % NOTES.length] ?? 0] ?? 0;
  const hertz = (220 * 2 ** (tone / 12)) / (length === 1 ? 1 : 2);
  // Each note begins softly, so that it does not click, and fades.
  return Math.sin(2 * Math.PI * hertz * at) * Math.min(1, at * 100) * Math.exp((-4 * at) / length);
}
