import type { FastifyInstance } from 'fastify';
import { ApiError } from '../../api/errors.ts';
import { decodeText } from '../../common/input/decode-text.ts';
import { InputError } from '../../common/input/errors.ts';
import { jsonFault } from '../../common/input/json-fault.ts';

/**
 * Has a server read JSON bodies as text from people. Fastify itself turns bytes that are not UTF-8 into U+FFFD, so that
 * a node would sign an invoice with a damaged description.
 */
export function readJsonBodies(app: FastifyInstance): void {
  const parse = app.getDefaultJsonParser('error', 'error');
  app.removeContentTypeParser('application/json');
  app.addContentTypeParser<Buffer>('application/json', { parseAs: 'buffer' }, (request, body, done) => {
    let text: string;
    try {
      text = decodeText(body, 'the body', 'send it as UTF-8');
    } catch (error) {
      if (!(error instanceof InputError)) throw error;
      done(invalid(error.message));
      return;
    }
    void parse(request, text, (error, value) => {
      if (error === null || text === '') done(error, value);
      else done(invalid(`the body is not valid JSON: ${jsonFault(text)}`));
    });
  });
}

const invalid = (message: string): ApiError => new ApiError('invalid', 'invalid_request', message);
