/** What several benchmarks compare their figures with. It is measured in the same run, because machines differ. */
import { execFile } from "node:child_process"
import { promisify } from "node:util"

import { median } from "./median.ts"

/** Says how far a process at rest exceeds its replicas' processor time. Both costs have the same unit. */
export const overReplicaShare = (what: string, cost: number, replicasCost: number): ReadonlyArray<string> =>
  cost <= replicasCost
    ? []
    : [
        `${what} took ${((100 * cost) / replicasCost).toFixed(0)} % of its replicas' processor time; the target is 100 %`
      ]

/** How long a Node that does nothing takes from start to exit: the median of 15 runs. */
export const nodeAloneMillis = async (): Promise<number> => {
  const times: Array<number> = []
  while (times.length < 15) {
    const start = performance.now()
    await promisify(execFile)(process.execPath, ["--eval", ""])
    times.push(performance.now() - start)
  }
  return median(times)
}
