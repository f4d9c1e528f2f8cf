/** Names an entry of a journal in a list. The end of a turn is named by what the node signed in it. */
export function entryTitle({
  event,
  sent = [],
}: {
  readonly event: string;
  readonly sent?: readonly string[] | undefined;
}): string {
  if (sent.length === 0) return event;
  // While a splice is pending, a commitment is signed once for each funding.
  const names = [...new Set(sent)].map((name) => {
    const { length } = sent.filter((each) => each === name);
    return length === 1 ? name : `${length} × ${name}`;
  });
  const ours = `we sent ${names.join(' and ')}`;
  return event === 'turnEnded' ? ours : `${event}; ${ours}`;
}
