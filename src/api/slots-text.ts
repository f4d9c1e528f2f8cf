/** The command line and the dashboard show one side's limits on the number of HTLCs in these words. */
export const slotsText = (limits: {
  readonly maxAcceptedHtlcs: number;
  readonly maxHtlcOutputs?: number | undefined;
}): string =>
  `${limits.maxAcceptedHtlcs}${limits.maxHtlcOutputs === undefined ? '' : `, at most ${limits.maxHtlcOutputs} non-dust`}`;
