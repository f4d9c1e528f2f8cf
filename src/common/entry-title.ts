/** Names an entry of a journal in a list. The end of a turn is named by what the node signed in it. */
export function entryTitle({
  event,
  sent = [],
}: {
  readonly event: string;
  readonly sent?: readonly string[] | undefined;
}): string {
  if (sent.length === 0) return event;
  const ours = `we sent ${sent.join(' and ')}`;
  return event === 'turnEnded' ? ours : `${event}; ${ours}`;
}
