/** Shows the replicas in the status. */
import { plural } from "@coterie/election/rules"

import { shortDuration } from "../../../core/shortDuration.ts"
import { statusField } from "../../../runtime/status/StatusField.ts"
import { describeMove } from "../model/core/describeMove.ts"
import { ReplicasSummary } from "../model/responses.ts"

/** The line names this many moves. `coterie replicas` lists all. */
const movesShown = 3

export const replicasStatus = statusField({
  name: "replicas",
  schema: ReplicasSummary,
  line: ({ groups, holds, mode, moves, nodes, planned }) =>
    [
      `${mode}, ${plural(groups, "group")} on ${plural(nodes, "node")}`,
      ...moves.slice(0, movesShown).map((move) => `${describeMove(move)} (${move.step}, ${shortDuration(move.ageMs)})`),
      ...(moves.length > movesShown ? [`${moves.length - movesShown} more are moving`] : []),
      ...(planned > 0 ? [`${plural(planned, "move")} planned`] : []),
      ...(planned + moves.length + holds.length === 0 ? ["nothing is moving"] : []),
      ...holds
    ].join("; ")
})
