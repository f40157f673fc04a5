/** Names of nodes on the command line. */
import { NodeId } from "@coterie/membership"
import { Effect, Schema } from "effect"

import { type CliFailure, usageError } from "./exit.ts"

const isNodeId = Schema.is(NodeId)

/** The id, if it can be one. */
export const nodeId = (id: string): Effect.Effect<NodeId, CliFailure> =>
  isNodeId(id)
    ? Effect.succeed(id)
    : usageError("NODE is not a valid id: use 1 to 128 printable ASCII characters without spaces")
