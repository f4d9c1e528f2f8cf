import { useEffect, useMemo } from 'preact/hooks';
import { sequenceOf } from '../../../api/sequence/sequence.ts';
import type { Trace } from '../../../api/sequence/trace.ts';
import { isContradiction } from '../../../features/audit/report-words.ts';
import { Loader } from '../../dashboard/api/loader.ts';
import { harmless, shortId } from '../../dashboard/lib/text.ts';
import { Id } from '../../dashboard/ui/id.tsx';
import { Loaded } from '../../dashboard/ui/states.tsx';
import { SequenceView } from '../../dashboard/views/sequence/sequence-view.tsx';
import type { Inspection, OpenFile } from './inspection.ts';
import { placeOfFile } from './place.ts';

interface FileTrace {
  readonly file: OpenFile;
  readonly trace: Trace;
}

/** Shows a payment in all files that have it. It is read again once the verdict says how far each file holds. */
export function FileSequence(props: { readonly inspection: Inspection; readonly paymentHash: string }) {
  const { inspection, paymentHash } = props;
  const files = inspection.files.value;
  const verdict = inspection.verdict.value;
  const loader = useMemo(() => new Loader(() => tracesOf(inspection, paymentHash)), [paymentHash, files, verdict]);
  useEffect(() => () => loader.end(), [loader]);
  return (
    <>
      <div class="page-head">
        <h2>Sequence of a payment</h2>
        <Id of={paymentHash} what="payment hash" />
      </div>
      <Loaded from={loader}>
        {(found) => (
          <SequenceView
            sequence={sequenceOf(
              found.map(({ trace }) => trace),
              new Set(),
            )}
            nameOf={(nodeId) => inspection.nameOf(nodeId)}
            captionOf={(nodeId) => {
              const own = found.filter(({ file }) => file.nodeId === nodeId).map(({ file }) => harmless(file.name, 30));
              return own.length === 0 ? shortId(nodeId) : own.join(', ');
            }}
            placeOf={(channelId, { nodeId, sequence }) => {
              const { file } =
                found.find(
                  ({ trace }) =>
                    trace.channelId === channelId &&
                    trace.nodeId === nodeId &&
                    trace.steps.some((step) => step.sequence === sequence),
                ) ?? {};
              return file === undefined ? { view: 'overview' } : placeOfFile(file, sequence);
            }}
            notes={notesOf(inspection)}
          />
        )}
      </Loaded>
    </>
  );
}

/** Says why a sequence cannot be trusted as it is drawn, or is not whole. */
function notesOf({ given, files, verdict }: Inspection): string[] {
  const { reports = [], comparisons = [] } = verdict.value ?? {};
  const nameAt = (place: number): string => harmless(given[place]?.name ?? '', 60);
  return [
    ...reports.flatMap(({ holds }, place) =>
      holds ? [] : [`${nameAt(place)} has a fault. It is read only up to there, and even that part may be altered.`],
    ),
    ...comparisons
      .filter(({ report }) => isContradiction(report))
      .map(
        ({ places: [one, other] }) =>
          `${nameAt(one)} and ${nameAt(other)} contradict each other. The picture joins both, so it may be untrue.`,
      ),
    ...files.value
      .filter(({ numWithheld }) => numWithheld > 0)
      .map(({ place, numWithheld }) => `${nameAt(place)} withholds its last ${numWithheld} entries.`),
  ];
}

async function tracesOf(inspection: Inspection, paymentHash: string): Promise<FileTrace[]> {
  const all = await Promise.all(
    inspection.files.value.map(async (file) => ({ file, trace: await inspection.trace(file, paymentHash) })),
  );
  return all.filter(({ trace }) => trace.htlcs.length + trace.steps.length > 0);
}
