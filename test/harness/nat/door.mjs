// Runs inside a network namespace, and keeps it alive until the test ends. A socket stays in the namespace in which it
// was made, so passing a listening one through the IPC channel opens a door for exactly one port.
import { connect, createServer } from 'node:net';

process.on('disconnect', () => process.exit());
process.on('message', ({ type, port }, outside) => {
  if (type === 'listen') {
    const inside = createServer().listen(port, '0.0.0.0', () => process.send('done', inside, () => inside.close()));
    return;
  }
  outside.on('connection', (socket) => {
    const target = connect({ host: '127.0.0.1', port, noDelay: true });
    socket.setNoDelay().on('error', () => target.destroy());
    target.on('error', () => socket.destroy());
    socket.pipe(target).pipe(socket);
  });
  process.send('done');
});
process.send('ready');
