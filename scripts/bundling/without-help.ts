/** Removes the help texts of the API's contract. Only the CLI and the OpenAPI document show them, and no page has those. */
import { transform } from 'esbuild';

export const isContract = (path: string): boolean => /[\\/]contract([\\/][\w-]+)?\.ts$/.test(path);

const TEXT = String.raw`(?:"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')`;
const OF_FIELD = new RegExp(String.raw`(?<=\.meta\(\{\s*(?:id: "\w+",\s*)?)description: ${TEXT}(?:,|(?=\s*\}))`, 'g');
const OF_METHOD = new RegExp(String.raw`\bsummary: ${TEXT},(?:\s*description: ${TEXT},)?(?=\s*http:)`, 'g');

/** Takes TypeScript, and returns JavaScript. The compiler first joins each sum of string literals into one. */
export async function withoutHelp(source: string): Promise<string> {
  const { code } = await transform(source, {
    loader: 'ts',
    minifySyntax: true,
    tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
  });
  return code.replace(OF_FIELD, '').replace(OF_METHOD, '');
}
