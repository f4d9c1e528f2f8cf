/** Declares how a link between two nodes delays what crosses it, and the profiles. The dashboard shares this file. */

/** Both directions of a link have the same shape, and each has the whole bandwidth. */
export interface LinkShape {
  /** The time from one end to the other. A round trip takes twice as long. */
  readonly latencyMs: number;
  /** Each message takes up to this much less or more than the latency. None overtakes another. */
  readonly jitterMs: number;
  /** The share of packets that are lost, from 0 to 1. TCP sends them again, so a loss is only a stall. */
  readonly stall: number;
  /** A stall holds up its packet, and all behind it, for this time. */
  readonly stallMs: number;
  /** The bandwidth in kilobits a second. 0 means no limit. */
  readonly kbps: number;
}

export const profileNames = ['none', 'lan', 'continents', 'tor', 'mobile'] as const;
export type LinkProfile = (typeof profileNames)[number];

export const linkProfiles: Readonly<Record<LinkProfile, LinkShape>> = {
  // RFC 6298, "The Basic Algorithm": TCP sends a packet again after a second.
  none: { latencyMs: 0, jitterMs: 0, stall: 0, stallMs: 1_000, kbps: 0 },
  lan: { latencyMs: 1, jitterMs: 0, stall: 0, stallMs: 1_000, kbps: 1_000_000 },
  continents: { latencyMs: 90, jitterMs: 10, stall: 0.001, stallMs: 400, kbps: 50_000 },
  tor: { latencyMs: 400, jitterMs: 150, stall: 0.01, stallMs: 2_000, kbps: 2_000 },
  mobile: { latencyMs: 60, jitterMs: 40, stall: 0.02, stallMs: 1_000, kbps: 1_000 },
};

export const MAX_DELAY_MS = 60_000;
export const MAX_KBPS = 10_000_000;

/** A shape as people give it: a profile, and the figures that differ from it. */
export type ShapeSettings = { readonly profile?: LinkProfile | undefined } & {
  readonly [Key in keyof LinkShape]?: number | undefined;
};

export function shapeOf(settings: ShapeSettings): LinkShape {
  const base = linkProfiles[settings.profile ?? 'none'];
  return {
    latencyMs: settings.latencyMs ?? base.latencyMs,
    jitterMs: settings.jitterMs ?? base.jitterMs,
    stall: settings.stall ?? base.stall,
    stallMs: settings.stallMs ?? base.stallMs,
    kbps: settings.kbps ?? base.kbps,
  };
}

export const delaysNothing = ({ latencyMs, jitterMs, stall, kbps }: LinkShape): boolean =>
  latencyMs + jitterMs + stall + kbps === 0;

/** Returns the profile that has exactly this shape, if there is one. */
export function profileOf(shape: LinkShape): LinkProfile | undefined {
  if (delaysNothing(shape)) return 'none';
  const keys = Object.keys(linkProfiles.none) as (keyof LinkShape)[];
  return profileNames.find((name) => keys.every((key) => linkProfiles[name][key] === shape[key]));
}

/** Returns a shape in words, such as `tor: 400 ± 150 ms, 1% stall for 2000 ms, 2000 kbit/s`. */
export function shapeText(shape: LinkShape): string {
  const { latencyMs, jitterMs, stall, stallMs, kbps } = shape;
  const profile = profileOf(shape);
  if (profile === 'none') return 'no delay';
  const figures = [
    `${latencyMs}${jitterMs > 0 ? ` ± ${jitterMs}` : ''} ms`,
    ...(stall > 0 ? [`${Number((100 * stall).toPrecision(6))}% stall for ${stallMs} ms`] : []),
    ...(kbps > 0 ? [`${kbps} kbit/s`] : []),
  ];
  return `${profile === undefined ? '' : `${profile}: `}${figures.join(', ')}`;
}
