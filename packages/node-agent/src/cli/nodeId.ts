/** Names of nodes on the command line. */
import { NodeId } from "@coterie/membership"
import { Effect, Schema } from "effect"

import { CliFailure, exitCode } from "./exit.ts"

const isNodeId = Schema.is(NodeId)

/** The id, if it can be one. */
export const nodeId = (id: string): Effect.Effect<NodeId, CliFailure> =>
  isNodeId(id)
    ? Effect.succeed(id)
    : new CliFailure({
        code: exitCode.usage,
        detail: "NODE is not a valid id: use 1 to 128 printable ASCII characters without spaces"
      })
