/** One reading in an answer of the shop. */
export interface Reading {
  readonly time: string;
  readonly celsius: number;
}

/** Reads an answer: one reading, or a list. */
export function readingsOf(text: string): readonly Reading[] {
  const answer = JSON.parse(text) as Reading | readonly Reading[];
  return Array.isArray(answer) ? (answer as readonly Reading[]) : [answer as Reading];
}

const [WIDTH, HEIGHT, PAD] = [300, 60, 4];

/** Shows the latest reading in figures, and several as a line. The latest comes first. */
export function Readings({ readings }: { readonly readings: readonly Reading[] }) {
  const [latest] = readings;
  if (latest === undefined) return null;
  const values = readings.map(({ celsius }) => celsius);
  const [least, most] = [Math.min(...values), Math.max(...values)];
  const points = values.toReversed().map((value, index) => {
    const x = PAD + (index / Math.max(1, values.length - 1)) * (WIDTH - 2 * PAD);
    const y = PAD + ((most - value) / Math.max(1, most - least)) * (HEIGHT - 2 * PAD);
    return `${x.toFixed(1)},${y.toFixed(1)}`;
  });
  return (
    <>
      <p class="reading">{latest.celsius.toFixed(1)} °C</p>
      {values.length > 1 && (
        <svg viewBox={`0 0 ${WIDTH} ${HEIGHT}`} role="img" aria-label={`From ${least} to ${most} °C`}>
          <polyline points={points.join(' ')} />
        </svg>
      )}
    </>
  );
}
