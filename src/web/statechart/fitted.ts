/**
 * Lays out the regions that a channel's page shows beside the story, in at most 880 × 410 pixels. ELK puts a region's
 * states in one long row, so these positions are fixed instead. The states, arrows and labels still come from the
 * machine, and a test fails if one of them has no position or if two of them overlap.
 */
import { labelLines, sizeOfLines } from './labels.ts';
import type { LaidOutLink, Point, View } from './laid-out.ts';
import { wrap } from './text.ts';

type Rectangle = readonly [x: number, y: number, width: number, height: number];

interface Plan {
  readonly width: number;
  readonly height: number;
  /** The keys are the ids of the shapes, without the id of the region. */
  readonly shapes: Readonly<Record<string, Rectangle>>;
  /**
   * The SVG path of each arrow, by `from > to`. A final `@x y` is the centre of the label, which otherwise lies in the
   * middle of the longest segment.
   */
  readonly arrows: Readonly<Record<string, string>>;
}

const LABEL_WIDTH = 100;

const lifecycle: Plan = {
  width: 880,
  height: 392,
  shapes: {
    opening: [10, 50, 90, 62],
    confirming: [220, 50, 96, 62],
    normal: [396, 50, 120, 62],
    shuttingDown: [624, 50, 140, 62],
    'any fallenBehind': [221, 120, 62, 20],
    'any failed': [381, 120, 62, 20],
    'any closing': [471, 120, 62, 20],
    abandoned: [10, 208, 116, 50],
    fallenBehind: [176, 208, 96, 50],
    failed: [356, 208, 100, 50],
    negotiatingClose: [548, 208, 102, 50],
    signingClose: [742, 208, 122, 50],
    'any abandoned': [29, 350, 62, 20],
    closed: [116, 340, 90, 38],
    closing: [340, 334, 510, 50],
  },
  arrows: {
    'opening > confirming': 'M100 86H220',
    'opening > abandoned': 'M48 112V208',
    'opening > fallenBehind': 'M90 112V176H190V208',
    'confirming > normal': 'M316 86H396',
    'confirming > shuttingDown': 'M268 50V32H694V50',
    'normal > shuttingDown': 'M516 86H624',
    'shuttingDown > negotiatingClose': 'M636 112V208',
    'shuttingDown > signingClose': 'M754 112V208',
    'shuttingDown > closing': 'M764 86H872V359H850@817 86',
    'any fallenBehind > fallenBehind': 'M252 140V208',
    'any failed > failed': 'M412 140V208',
    'any closing > closing': 'M502 140V334',
    'any abandoned > abandoned': 'M60 350V258@60 310',
    'failed > fallenBehind': 'M356 226H272',
    'failed > abandoned': 'M356 250H316V282H114V258',
    'failed > closing': 'M446 258V334',
    'negotiatingClose > signingClose': 'M650 215H742',
    'negotiatingClose > closing': 'M600 258V334@600 299',
    'signingClose > negotiatingClose': 'M742 250H650',
    'signingClose > closing': 'M812 258V334',
    'closing > failed': 'M366 334V258',
    'closing > signingClose': 'M700 334V276H752V258@700 312',
    'closing > closed': 'M340 359H206',
  },
};

const remoteCommitment: Plan = {
  width: 390,
  height: 238,
  shapes: {
    signed: [10, 38, 110, 48],
    readyToSign: [270, 38, 110, 48],
    awaitingRevocation: [10, 154, 370, 76],
    'awaitingRevocation.signedLast': [24, 194, 116, 28],
    'awaitingRevocation.revokedLast': [250, 194, 116, 28],
  },
  arrows: {
    'signed > readyToSign': 'M120 50H270',
    'readyToSign > signed': 'M270 74H120',
    'readyToSign > awaitingRevocation': 'M320 86V154@320 117',
    'awaitingRevocation > signed': 'M65 154V86',
    'awaitingRevocation.signedLast > awaitingRevocation.revokedLast': 'M140 208H250',
  },
};

const localCommitment: Plan = {
  width: 390,
  height: 166,
  shapes: {
    current: [10, 38, 110, 94],
    outdated: [270, 30, 110, 48],
    collecting: [270, 92, 110, 32],
    'any collecting': [130, 138, 62, 20],
  },
  arrows: {
    'current > outdated': 'M120 46H270',
    'outdated > current': 'M270 68H120',
    'collecting > current': 'M270 108H120',
    'any collecting > collecting': 'M192 148H325V124',
  },
};

const funding: Plan = {
  width: 880,
  height: 404,
  shapes: {
    'any single': [24, 120, 62, 20],
    single: [110, 40, 70, 354],
    negotiating: [300, 36, 110, 112],
    signing: [510, 112, 140, 62],
    aborting: [300, 236, 270, 56],
    locked: [380, 364, 110, 30],
    pending: [790, 36, 80, 358],
  },
  arrows: {
    'any single > single': 'M55 140V240H110',
    'single > negotiating': 'M180 92H300',
    'single > aborting': 'M180 256H300',
    'single > pending': 'M180 314H790@240 314',
    'negotiating > pending': 'M410 50H790@520 50',
    'negotiating > signing': 'M410 134H510',
    'negotiating > aborting': 'M355 148V236',
    'signing > pending': 'M650 150H790',
    'signing > aborting': 'M545 174V236',
    'aborting > pending': 'M570 246H790@640 246',
    'pending > negotiating': 'M790 84H410@710 84',
    'pending > aborting': 'M790 280H570@730 280',
    'pending > single': 'M790 344H180@710 344',
    'pending > locked': 'M790 380H490@580 380',
    'locked > single': 'M380 380H180',
  },
};

/** Each direction is a loop of ten states: down one column while the HTLC is added, up the next while it is removed. */
function htlcPlan({ shapes: all }: View): Plan {
  const shapes: Record<string, Rectangle> = { free: [10, 36, 464, 22] };
  const arrows: Record<string, string> = {};
  const names = all.slice(1).map(({ id }) => id.slice('htlc.'.length));
  for (const [side, loop] of [names.slice(0, 10), names.slice(10)].entries()) {
    const [left, right] = [64 + side * 242, 178 + side * 242];
    for (const [at, name] of loop.entries()) {
      const [x, y] = at < 5 ? [left, 94 + at * 59] : [right, 94 + (9 - at) * 59];
      shapes[name] = [x - 54, y, 108, 23];
      arrows[`${name} > ${loop[at + 1] ?? 'free'}`] =
        at < 5 ? `M${x} ${y + 23}V${y + 59}@${x} ${y + 38}` : `M${x} ${y}V${y - 36}@${x} ${y - 16}`;
    }
    arrows[`free > ${loop[0]}`] = `M${left - 32} 58V94@${left - 32} 73`;
    arrows[`${loop[0]} > free`] = `M${left + 34} 94V58@${left + 34} 78`;
    if (side === 0) arrows[`${loop[1]} > ${loop[0]}`] = `M${left + 48} 153V117@${left + 48} 135`;
    arrows[`${loop[4]} > ${loop[5]}`] = `M${left - 20} 353V391H${right + 20}V353`;
    arrows[`${loop[5]} > ${loop[4]}`] = `M${right - 6} 353V371H${left + 6}V353`;
  }
  return { width: 484, height: 404, shapes, arrows };
}

const plans: Readonly<Record<string, Plan>> = {
  'channel.lifecycle': lifecycle,
  'channel.remoteCommitment': remoteCommitment,
  'channel.localCommitment': localCommitment,
  'channel.funding': funding,
};

function routed(link: LaidOutLink, path: string): LaidOutLink {
  const points: Point[] = [];
  let [centre, longest] = [{ x: 0, y: 0 }, 0];
  for (const [, command, first, second] of path.matchAll(/([MHV@])(\d+) ?(\d*)/g)) {
    const given = { x: Number(first), y: Number(second) };
    const last = points.at(-1) ?? given;
    const point =
      command === 'H' ? { ...last, x: Number(first) } : command === 'V' ? { ...last, y: Number(first) } : given;
    const length = Math.hypot(point.x - last.x, point.y - last.y);
    if (length > longest) [centre, longest] = [{ x: (point.x + last.x) / 2, y: (point.y + last.y) / 2 }, length];
    if (command === '@') centre = point;
    else points.push(point);
  }
  // A sent message begins a new line, and so does a guard that does not fit after its event.
  const reasons = link.reasons.map((reason) => ({
    ...reason,
    lines: reason.lines
      .join(' ')
      .split(/ (?=\/)/)
      .flatMap((part) => (wrap(part, 'label', LABEL_WIDTH).length > 1 ? part.split(/ (?=\[)/) : part))
      .flatMap((part) => wrap(part, 'label', LABEL_WIDTH)),
  }));
  const size = sizeOfLines(labelLines(reasons));
  return { ...link, points, reasons, label: { x: centre.x - size.width / 2, y: centre.y - size.height / 2, ...size } };
}

/** Returns the view unchanged if no plan has all of its shapes and arrows, as after the reader has unfolded a state. */
export function fitted(view: View): View {
  const plan = view.region === 'htlc' ? htlcPlan(view) : plans[view.region];
  if (plan === undefined) return view;
  const keyOf = (id: string): string => id.replace(`${view.region}.`, '');
  const shapes = view.shapes.flatMap((shape) => {
    const rectangle = plan.shapes[keyOf(shape.id)];
    if (rectangle === undefined) return [];
    const [x, y, width, height] = rectangle;
    return {
      ...shape,
      x,
      y,
      width,
      height,
      lines: shape.kind === 'any' ? shape.lines : wrap(shape.lines.join(' '), 'title', width - 10),
    };
  });
  const links = view.links.flatMap((link) => {
    const path = plan.arrows[`${keyOf(link.from)} > ${keyOf(link.to)}`];
    return path === undefined ? [] : routed(link, path);
  });
  const isComplete = shapes.length === view.shapes.length && links.length === view.links.length;
  return isComplete ? { ...view, width: plan.width, height: plan.height, shapes, links } : view;
}
