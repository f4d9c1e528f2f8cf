/** Gives a mesh on processes its commands for links. */
import { linkText } from '../../link-shaping/text.ts';
import { linkCommands, type LinkCommands } from '../link-commands.ts';
import type { ProcessHost } from './host.ts';

export function processLinks(host: ProcessHost): LinkCommands {
  return linkCommands({
    nameOf: (node) => host.node(node).name,
    list: () => host.cluster.links.list(),
    async change(edit) {
      await host.control.onLinks([], edit);
      const lines = host.cluster.links.list().map((link) => `${link.a} – ${link.b}: ${linkText(link)}`);
      host.tell(lines.length === 0 ? 'all links are plain' : `the links are now ${lines.join(' | ')}`);
    },
  });
}
