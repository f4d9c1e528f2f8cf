import { startDashboard, type Dashboard, type DashboardOptions } from '../../src/devnet/cluster/dashboard.ts';

/** Starts a dashboard to take pictures of: it is ready for actions, on any free port, and mines no blocks by itself. */
export async function dashboardForPictures(
  options: Pick<DashboardOptions, 'cluster' | 'edges' | 'traffic' | 'logPath'>,
): Promise<Dashboard> {
  const dashboard = await startDashboard({ ...options, blockIntervalSeconds: 0, port: 0 });
  dashboard.control.setReady();
  return dashboard;
}
