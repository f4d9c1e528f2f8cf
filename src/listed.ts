const lists = new Intl.ListFormat('en-GB');

/** Joins phrases as `a, b and c`, and leaves out those that do not apply. */
export const listed = (phrases: readonly (string | false | undefined)[]): string =>
  lists.format(phrases.filter((phrase) => typeof phrase === 'string'));
