import { contract, methodNames } from '../../src/features/all/contract.ts';

export const API_METHODS = 'virtual:api-methods';

/** Returns the module that gives a page the API's table of methods without the schemas: `{ getinfo: 'GET /v1/info' }`. */
export function apiMethodsModule(): string {
  const routes = methodNames.map((name) => [name, `${contract[name].http.method} ${contract[name].http.path}`]);
  const needs = methodNames.map((name) => [name, contract[name].needs]);
  return Object.entries({ routes, needs })
    .map(([name, entries]) => `export const ${name} = ${JSON.stringify(Object.fromEntries(entries))};`)
    .join('');
}
