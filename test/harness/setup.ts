/** Runs before each test file. What it imports runs only once in a process. */
import './property-seed.ts';
import './remembered-curve.ts';
