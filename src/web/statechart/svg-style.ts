/** Holds the style sheet of a picture. It alone answers hover and focus, since a picture has no script. */
import { styles } from './text.ts';

/** These declarations light a line with its label, and the box of a state. */
export const LIT_LINE = '--edge:var(--lit);--thickness:2.6;--head:url(#lit);--behind:var(--glow)';
export const LIT_BOX = 'stroke:var(--lit);stroke-width:2.5';

export const css = `
svg{--page:#fff;--frame:#f6f8fb;--state:#eaf1f9;--ink:#18202b;--muted:#566172;--line:#8795a6;--edge:#47566a;--event:#0a4a85;--guard:#864800;--tags:#6a3a9f;--group:#b9871f;--lit:#c2185b;--glow:#fde7ef}
@media(prefers-color-scheme:dark){svg{--page:#10151c;--frame:#161d26;--state:#202b38;--ink:#e8edf4;--muted:#a3afbe;--line:#617185;--edge:#9aabbf;--event:#86c0f7;--guard:#eab26c;--tags:#c8aaf3;--group:#c9a24f;--lit:#ff8ab5;--glow:#3a1c2a}}
text{font:${styles.description.size}px Helvetica,Arial,"Liberation Sans",sans-serif;fill:var(--ink);white-space:pre}
.heading{font-size:${styles.heading.size}px;font-weight:bold}
.title{font-size:${styles.title.size}px;font-weight:bold}
.tags{fill:var(--tags)}
.description{fill:var(--muted)}
.event{fill:var(--event);font-weight:bold}
.guard{fill:var(--guard)}
rect{stroke:var(--line)}
.page{fill:var(--page);stroke:none}
.even{fill:var(--page)}
.odd{fill:var(--frame)}
.region{stroke-dasharray:6 4}
.state,.closed{fill:var(--state)}
.closed{stroke-width:2.5}
.inset{fill:none}
.elsewhere{fill:none;stroke:var(--edge);stroke-dasharray:1.5 3}
.group{fill:var(--group);fill-opacity:.09;stroke:var(--group)}
.wire{fill:none;stroke:var(--edge);stroke-width:var(--thickness,1.2);stroke-linejoin:round}
.arrow{marker-end:var(--head,url(#head))}
.always{stroke-dasharray:4 3}
.reach{fill:none;stroke:transparent;stroke-width:10}
.label{fill:var(--behind,transparent);stroke:none}
.dot{fill:var(--edge)}
.ring{fill:var(--page);stroke:var(--edge);stroke-width:1.6}
#lit{fill:var(--lit)}
.line{outline:none}
a{fill:var(--event);text-decoration:underline}
a.box{text-decoration:none}
a.box>rect{pointer-events:all}
a.box:is(:hover,:focus)>rect,:target>rect:first-child{${LIT_BOX}}
.term{text-decoration:underline dotted;cursor:help}
.tip{display:none;pointer-events:none}
.tip text{fill:var(--page)}
.bubble{fill:var(--ink);stroke:none}`.trim();
