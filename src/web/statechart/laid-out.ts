/** Describes a chart whose parts all have a position, in pixels from the upper left corner of their region. */
import type { ChartState, ChartTransition } from './model.ts';

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface Size {
  readonly width: number;
  readonly height: number;
}

export interface Box extends Point, Size {}

export interface TitledState extends ChartState {
  /** The state's name in plain words. */
  readonly title: string;
  readonly isInitial: boolean;
}

export interface Shape {
  /** The state's id. The kinds `group` and `any` are no states, and have ids of their own. */
  readonly id: string;
  /**
   * - `state`: a state without substates
   * - `frame`, `folded`: a state whose substates are shown, or hidden
   * - `group`: a frame around states that share transitions
   * - `any`: the start of transitions that apply everywhere in the frame around it
   */
  readonly kind: 'state' | 'frame' | 'folded' | 'group' | 'any';
  readonly parent: string;
  readonly lines: readonly string[];
}

/** Holds one event or condition of a label, and the ids of the transitions that it stands for. */
export interface Reason {
  readonly lines: readonly string[];
  readonly transitions: readonly string[];
}

/** Stands for all transitions from one shape to another. */
export interface Link {
  readonly from: string;
  readonly to: string;
  readonly reasons: readonly Reason[];
  /** True if the arrow repeats, for one state, a transition that applies everywhere. */
  readonly isRepeated: boolean;
}

export interface LaidOutLink extends Link {
  readonly points: readonly Point[];
  readonly label: Box;
  /** True if the arrow is a step of the chart's main path. */
  readonly isMain: boolean;
}

/** Shows one region, or a whole chart without regions, with some of its compound states unfolded. */
export interface View extends Size {
  readonly region: string;
  readonly unfolded: readonly string[];
  /** Each shape comes before those inside it. */
  readonly shapes: readonly (Shape & Box)[];
  readonly links: readonly LaidOutLink[];
}

export interface LaidOutChart {
  readonly name: string;
  readonly title: string;
  /** Regions are put side by side up to this width. */
  readonly width: number;
  /** Each state comes before its substates. */
  readonly nodes: readonly TitledState[];
  readonly transitions: readonly ChartTransition[];
  /** A reader sees the first view of each region at the start. */
  readonly views: readonly View[];
}
