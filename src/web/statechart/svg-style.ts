/** Holds the style sheet of a picture, for pages and files alike. */
import { FONT_SIZE } from './text.ts';

/** `pick` chooses between a light and a dark colour. A file gets plain colours, which any program can print. */
export function pictureCss(pick: (light: string, dark: string) => string): string {
  const [sheet, card, tint] = [pick('#fafbfc', '#12171a'), pick('#fff', '#232b30'), pick('#edf1f4', '#1a2126')];
  const [ink, muted, line] = [pick('#161d20', '#e6ebed'), pick('#526068', '#a2b0b7'), pick('#849199', '#6b7a83')];
  const [accent, weak, on] = [pick('#0b6878', '#56c5d6'), pick('#e0f1f3', '#12383f'), pick('#fff', '#06191d')];
  const [taken, route, routeWeak] = [
    pick('#b4470a', '#ffab5e'),
    pick('#6236b8', '#c3a6ff'),
    pick('#efe8fc', '#2e2447'),
  ];
  const lit = (edge: string, colour: string, width: number, plate: string, words: string): string =>
    `${edge} .wire{stroke:${colour};stroke-width:${width}}
${edge} .tip{fill:${colour};stroke:${colour};stroke-width:${width - 1}}
${edge} .plate{fill:${plate}}
${edge} .words{fill:${words}}`;
  return `text{font:${FONT_SIZE}px Helvetica,Arial,"Liberation Sans",sans-serif;text-rendering:geometricPrecision;fill:${ink}}
.name,.words{text-anchor:middle}
.name,.strong,.heading{font-weight:bold}
.heading{font-size:13px}
.words,.quiet{fill:${muted}}
a text{fill:${accent};text-decoration:underline}
.paper{fill:${pick('#fff', '#0f1315')}}
.sheet{fill:${sheet};stroke:${line}}
.divider{stroke:${muted};stroke-width:1.4;stroke-dasharray:7 5}
.frame{fill:${tint};stroke:${muted};stroke-width:1.2}
.region{fill:none;stroke-dasharray:7 5}
.group{fill:${line};fill-opacity:.07;stroke:${line};stroke-opacity:.7}
.body{fill:${card};stroke:${muted};stroke-width:1.2}
.final{fill:none;stroke:${muted}}
.inner{fill:${tint}}
.miniature{fill:${line};opacity:.5}
.miniature.active{fill:${accent};stroke:${accent};opacity:1}
.any .body{fill:${sheet};stroke-dasharray:2 2.5}
.any .words{font-style:italic}
.wire{fill:none;stroke:${line};stroke-width:1.2}
.tip{fill:${muted};stroke-linejoin:round}
.plate{fill:${tint}}
.entry-dot .wire{stroke:${ink}}
.entry-dot .tip{fill:${ink}}
.node.taken .body{stroke:${taken};stroke-width:1.8}
.frame.active{stroke:${accent};stroke-width:2}
.node.active .body{fill:${accent};stroke:${accent}}
.node.active.taken .body{stroke:${taken};stroke-width:3}
.active .name{fill:${on}}
.active .final{stroke:${on}}
.active .words{fill:${ink}}
${lit('.edge.spine', muted, 1.8, tint, ink)}
${lit('.edge.next', accent, 2, weak, accent)}
${lit('.everywhere.next', accent, 1.1, sheet, accent)}
.edge.next .plate{stroke:${accent};stroke-width:.8}
${lit('.edge.taken', taken, 3, taken, on)}
${lit('.edge.route', route, 2.6, route, on)}
${lit('.edge:hover', ink, 2.6, ink, on)}
.node.route .body,.frame.route{stroke:${route};stroke-width:2.4}
.node.route:not(.active) .body{fill:${routeWeak}}
.marker rect{fill:${taken};stroke:${sheet};stroke-width:1.5}`.replaceAll(/^[^{]+/gm, (selectors) =>
    selectors.replaceAll(/^|,/g, '$&.sc '),
  );
}
