import { connect, constants, type SecureClientSessionOptions } from 'node:http2';

/** Makes a `fetch` that speaks HTTP/2, which that of Node.js does not. It sends no bodies and follows no redirects. */
export function http2Fetch(options: SecureClientSessionOptions = {}): typeof fetch {
  return (input, init) =>
    new Promise((resolve, reject) => {
      const request = new Request(input, init);
      const { origin, pathname, search } = new URL(request.url);
      const session = connect(origin, options).on('error', reject);
      const stream = session.request({
        ':method': request.method,
        ':path': pathname + search,
        ...Object.fromEntries(request.headers),
      });
      stream.on('error', reject).on('close', () => session.close());
      stream.end().on('response', ({ ':status': status = 0, ...fields }) => {
        let isCancelled = false;
        const body = new ReadableStream<Uint8Array>({
          start(controller) {
            stream.on('data', (bytes: Buffer) => isCancelled || controller.enqueue(bytes));
            stream.on('close', () => {
              if (stream.rstCode !== constants.NGHTTP2_NO_ERROR) controller.error(new TypeError('terminated'));
              else if (!isCancelled) controller.close();
            });
          },
          cancel() {
            isCancelled = true;
            stream.close(constants.NGHTTP2_CANCEL);
          },
        });
        const headers = Object.entries(fields).map(([name, value]): [string, string] => [name, String(value)]);
        resolve(new Response([204, 304].includes(status) ? null : body, { status, headers }));
      });
    });
}
