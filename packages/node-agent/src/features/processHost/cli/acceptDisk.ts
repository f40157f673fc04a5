/** Runs `coterie accept-disk`. */
import { fewOf } from "@coterie/election/rules"
import { Duration, Effect } from "effect"

import { ask } from "../../../cli/client/askAgent.ts"
import { printReport } from "../../../cli/print/output.ts"
import { AcceptedDisk, DisksApi } from "../api.ts"

export const acceptDisk = Effect.fnUntraced(function* (id: string) {
  const report = yield* ask(DisksApi, ({ disks }) => disks.accept({ params: { id } }), Duration.seconds(25))
  const { lost, node } = report
  yield* printReport(AcceptedDisk, report, () => [
    lost.length === 0
      ? `the data directory of ${node} is in place, so nothing was changed`
      : `${node} uses its new disk, and has given up its replicas of ${fewOf(lost.map(({ group }) => group))}; the agents rebuild them once they have been down for replicas.replaceAfter`
  ])
})
