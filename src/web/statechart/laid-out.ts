/**
 * Describes a chart whose parts all have a position, ready to be drawn as a file or on a page. Lengths are in pixels,
 * and positions count from the upper left corner.
 */
import type { StateType } from './model.ts';

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface Box extends Point {
  readonly width: number;
  readonly height: number;
}

export interface LaidOutState extends Box {
  readonly id: string;
  /** The names of the states from the root to this one. The root itself has an empty path. */
  readonly path: readonly string[];
  readonly label: string;
  readonly type: StateType;
  readonly depth: number;
  readonly description?: string;
  readonly tags: readonly string[];
  readonly entry: readonly string[];
  readonly exit: readonly string[];
  readonly isInitial: boolean;
  /** True if the state is one of several regions that are active side by side. */
  readonly isRegion: boolean;
  /** The transitions that do not leave the state, as lines of text. */
  readonly internal: readonly string[];
  /** The text in the box. */
  readonly text: readonly TextLine[];
}

/** Says what a text is, which decides how it looks. */
export type TextKind = 'heading' | 'title' | 'tags' | 'description' | 'event' | 'guard' | 'actions';

export interface Run {
  readonly kind: TextKind;
  readonly text: string;
}

/** Holds a line of text with its left end and its baseline. Its runs are separated by spaces. */
export interface TextLine extends Point {
  readonly runs: readonly Run[];
}

/**
 * Describes a box for a state that is drawn in full elsewhere in the chart. The state is either closed here and opened
 * beside this drawing, or lines come from it or lead to it.
 */
export interface LaidOutReference extends Box {
  readonly id: string;
  /** The state's id. */
  readonly state: string;
  readonly isClosed: boolean;
  readonly text: readonly TextLine[];
}

/** Describes a line that stands for one or more transitions from one state to another. */
export interface LaidOutEdge {
  readonly id: string;
  /** The ids of the two states, even if the line is drawn to a reference. */
  readonly source: string;
  readonly target: string;
  /** The event of the first transition. It is empty for `always`, and `*` for the wildcard. */
  readonly event: string;
  readonly guard?: string;
  readonly actions: readonly string[];
  readonly isAlways: boolean;
  /**
   * True if the line leads from a state to one inside it. The line then begins at a ring, since the transition can be
   * taken from anywhere in the state.
   */
  readonly isInwards: boolean;
  /** True if the line begins at a ring of a group. Each state of the group has an edge with the same points. */
  readonly isFromGroup: boolean;
  /** The ids of all transitions that the line stands for. */
  readonly transitions: readonly string[];
  /**
   * The lines of the label. `text` has them with their positions. It is empty if another line that joins this one shows
   * the same label.
   */
  readonly label: readonly string[];
  readonly labelX: number;
  readonly labelY: number;
  readonly labelWidth: number;
  readonly labelHeight: number;
  readonly text: readonly TextLine[];
  readonly points: readonly Point[];
}

export interface LaidOutChart {
  readonly name: string;
  readonly title: string;
  readonly width: number;
  readonly height: number;
  /** The states, each before its substates. */
  readonly nodes: readonly LaidOutState[];
  readonly references: readonly LaidOutReference[];
  /** The frames without a name around states that share transitions, each before the frames inside it. */
  readonly groups: readonly Box[];
  readonly edges: readonly LaidOutEdge[];
  /** The lines from a dot to the state or reference that is entered first. */
  readonly initials: readonly { readonly target: string; readonly points: readonly Point[] }[];
  /** The points where lines with the same target join. Points where lines only cross are not among them. */
  readonly junctions: readonly Point[];
}
