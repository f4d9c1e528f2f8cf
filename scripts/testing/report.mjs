/**
 * Reads the results of one run of vitest for `scripts/test`. Prints the numbers of passed and failed tests, and appends
 * the failures to a file. Usage: report.mjs <results> <exit status> <failures>
 */
import { appendFileSync, readFileSync } from 'node:fs';
import { relative } from 'node:path';

const [path, status, failures] = process.argv.slice(2);

const firstLines = (message) =>
  (message ?? '')
    .split('\n')
    .filter((line) => line.trim() !== '')
    .slice(0, 12)
    .map((line) => `    ${line.slice(0, 240)}\n`)
    .join('');

let [passed, failed] = [0, 0];
const fail = (what, message) => {
  failed += 1;
  appendFileSync(failures, `FAILED ${what}\n${firstLines(message)}`);
};

try {
  const results = JSON.parse(readFileSync(path, 'utf8'));
  passed = results.numPassedTests;
  for (const file of results.testResults) {
    const name = relative('.', file.name);
    const failing = file.assertionResults.filter((test) => test.status === 'failed');
    for (const test of failing) fail(`${name}: ${test.fullName}`, test.failureMessages[0]);
    if (file.status === 'failed' && failing.length === 0) fail(`${name}: outside its tests`, file.message);
  }
} catch (error) {
  fail('vitest left no results', error.message);
}
if (status !== '0' && failed === 0) fail(`vitest ended with status ${status}: see its output above`);
process.stdout.write(`${passed} ${failed}\n`);
