/** Says what a cluster with a standby cannot do, and why. */
export const refusals = {
  pause: 'it cannot copy or stop PostgreSQL together with the nodes, nor move its clock',
  cheat: 'a cheat kills its parties and reads their folders, and the standby would take over meanwhile',
  lesson: 'a lesson kills nodes and takes their databases away, and the standby would take over meanwhile',
  links: "the standby's connections would bypass the proxy that shapes and cuts links",
  restart: 'its nodes restart to open the channel, and the standby would take over meanwhile',
  removal: 'the standby would go on running the node',
} as const;
