/** The first format of a process takes 20 ms to make, so it waits for its first use. */
let lists: Intl.ListFormat | undefined;

/** Joins phrases as `a, b and c`, and leaves out those that do not apply. */
export const listed = (phrases: readonly (string | false | undefined)[]): string =>
  (lists ??= new Intl.ListFormat('en-GB')).format(phrases.filter((phrase) => typeof phrase === 'string'));
