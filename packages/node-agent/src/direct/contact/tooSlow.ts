import { CliFailure, exitCode } from "../../cli/exit.ts"
import type { Stalls } from "../../engines/runningTime.ts"

/** The failure of a reading that this process was too slow for. */
export const tooSlow = ({ elapsedMillis, stalledMillis }: Stalls): CliFailure =>
  new CliFailure({
    code: exitCode.unreachable,
    isInconclusive: true,
    detail: `the state of the cluster is unknown, because Coterie itself was stalled for ${Math.round((100 * stalledMillis) / elapsedMillis)} % of the time; give it more processor time, or raise --timeout`
  })
