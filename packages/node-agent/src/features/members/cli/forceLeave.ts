/** `coterie members force-leave`: marks a dead member as left. */
import { Effect } from "effect"

import { ask } from "../../../cli/client/askAgent.ts"
import { refusedError } from "../../../cli/exit.ts"
import { nodeId } from "../../../cli/nodeId.ts"
import { printReport } from "../../../cli/print/output.ts"
import { MembersGroup } from "../api.ts"
import { ForceLeaveReport } from "../responses.ts"

/** Declares a dead member left. */
export const forceLeave = Effect.fnUntraced(function* (node: string) {
  const id = yield* nodeId(node)
  const report = yield* ask(MembersGroup, (agent) =>
    agent.members
      .forceLeave({ params: { id } })
      .pipe(Effect.catchTag("NotThere", ({ message }) => Effect.fail(refusedError(message))))
  )
  yield* printReport(ForceLeaveReport, report, () => [describeForceLeave(report)])
})

const describeForceLeave = ({ member, node, was }: ForceLeaveReport): string =>
  was === "left"
    ? `${member} had already left`
    : `${member} was dead and is now marked as left; ${node} informs the other members`
