/** The cluster's keys as this node starts with them: those of the configuration, and what was changed while it ran. */
import { join } from "node:path"

import { openKeyring } from "@coterie/membership"
import { Effect } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"

/** Reads them out of the node's own directory; undefined without keys. */
export const openKeys = Effect.fnUntraced(function* (
  { membership: { keys, keys_file } }: RuntimeConfig,
  folder: string
) {
  const [first, ...others] = keys ?? []
  if (first !== undefined)
    return yield* openKeyring(join(folder, "keyring.json"), [first, ...others]).pipe(
      Effect.mapError(
        ({ detail, reason }) =>
          new AgentFailed({
            key: reason === "tooManyKeys" ? "membership.keys_file" : "node.stateFolder",
            detail
          })
      )
    )
  if (keys_file === undefined) return undefined
  return yield* new AgentFailed({
    key: "membership.keys_file",
    detail: "is read by loadConfig only; give keys in code"
  })
})
