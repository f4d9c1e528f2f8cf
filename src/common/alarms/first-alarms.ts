const PER_CODE = 5;

/**
 * Picks the first few alarms of each code for a summary, and describes the rest. A hub can raise one alarm for hundreds
 * of channels, which would bury its other alarms.
 */
export function firstAlarms<Alarm extends { readonly code: string; readonly signerCode?: string | undefined }>(
  alarms: readonly Alarm[],
): { readonly shown: Alarm[]; readonly rest: string | undefined } {
  const counts = new Map<string, number>();
  const shown = alarms.filter((alarm) => {
    // A signer's alarms all have one code on the node, and its refusals must not bury the others.
    const code = alarm.signerCode ?? alarm.code;
    const count = (counts.get(code) ?? 0) + 1;
    counts.set(code, count);
    return count <= PER_CODE;
  });
  const rest = [...counts].flatMap(([code, count]) => (count > PER_CODE ? `${count - PER_CODE} more ${code}` : []));
  return { shown, rest: rest.join(', ') || undefined };
}
