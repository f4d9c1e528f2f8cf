/** Returns the page's colours in a form that a canvas accepts, for the present theme. */
import { NODE_COLOURS, type NodeColour } from '../../lib/node-colour.ts';

const names = {
  surface: '--surface',
  line: '--strong-line',
  strongLine: '--muted',
  text: '--text',
  accent: '--accent',
  remote: '--remote',
  node: '--node',
  good: '--good',
  warn: '--warn',
  bad: '--bad',
} as const;

export type Palette = Readonly<Record<keyof typeof names | NodeColour, string>>;

export function paletteOf(element: HTMLElement): Palette {
  const probe = document.createElement('span');
  element.append(probe);
  try {
    const colours = [
      ...Object.entries(names).map(([name, property]) => [name, `var(${property})`] as const),
      ...NODE_COLOURS.map((colour) => [colour, colour] as const),
    ];
    const entries = colours.map(([name, colour]) => {
      probe.style.color = colour;
      return [name, getComputedStyle(probe).color];
    });
    return Object.fromEntries(entries) as Palette;
  } finally {
    probe.remove();
  }
}
