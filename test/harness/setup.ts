/** Runs before each test file without processes. What it imports runs only once in a worker. */
import './remembered-curve.ts';
