/** esbuild keeps all of the object `z`, with the messages of sixty languages, but only the used parts of a namespace. */
export const withZodNamespace = (code: string): string =>
  code.replace("import { z } from 'zod'", "import * as z from 'zod'");
