/** A typing mistake seldom changes more letters. */
const MAX_DISTANCE = 2;
const MAX_LETTERS = 16;
const MAX_SUGGESTIONS = 3;

/** Returns the words of a list that are closest to a misspelt one, or none if all are too different. */
export function similarWords(misspelt: string, list: readonly string[]): readonly string[] {
  if (misspelt.length > MAX_LETTERS) return [];
  const distances = list.map((word) => ({ word, distance: distanceBetween(misspelt, word) }));
  const least = Math.min(...distances.map(({ distance }) => distance));
  if (least > MAX_DISTANCE) return [];
  const closest = distances.filter(({ distance }) => distance === least);
  return closest.slice(0, MAX_SUGGESTIONS).map(({ word }) => word);
}

/** Counts the letters to add, remove, replace or swap with their neighbour (optimal string alignment). */
function distanceBetween(a: string, b: string): number {
  let beforeLast: number[] = [];
  let last = Array.from({ length: b.length + 1 }, (_, index) => index);
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const isSame = a[i - 1] === b[j - 1];
      const isSwapped = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      row.push(
        Math.min(
          (last[j] ?? 0) + 1,
          (row[j - 1] ?? 0) + 1,
          (last[j - 1] ?? 0) + (isSame ? 0 : 1),
          isSwapped ? (beforeLast[j - 2] ?? 0) + 1 : Infinity,
        ),
      );
    }
    beforeLast = last;
    last = row;
  }
  return last[b.length] ?? Infinity;
}
