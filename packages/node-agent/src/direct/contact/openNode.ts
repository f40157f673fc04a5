/** Opens the engine as the agent beside a node would. */
import { ConsensusGroups } from "@coterie/election"
import { Context, Effect, Layer } from "effect"

import { usageError } from "../../cli/exit.ts"
import { withDefaults } from "../../engines/openSession.ts"
import type { Contact } from "./Contact.ts"

/** The session with the node at this URL. It closes with the scope. */
export const openNode = Effect.fnUntraced(
  function* ({ access, kind, timeout, urls }: Contact, url: string) {
    const engine = kind.address.configFor(url, access, urls)
    if (kind.open !== undefined) return withDefaults(yield* kind.open(engine, "backend", { lookTimeout: timeout }))
    const driver = kind.groups?.(engine, "backend")
    if (driver === undefined) return withDefaults({})
    const built = yield* Effect.provideContext(Layer.build(driver), yield* loneCluster)
    return withDefaults({ groups: Context.get(built, ConsensusGroups) })
  },
  Effect.mapError(({ message }) => usageError(message))
)

/** A driver may ask for the agents' cluster, and a command has none. */
const loneCluster = Effect.gen(function* () {
  const [{ startCluster }, { configSchema }, { configFromCode }] = yield* Effect.promise(() =>
    Promise.all([
      import("../../runtime/cluster/startCluster.ts"),
      import("../../runtime/configSchema.ts"),
      import("../../config/configFromCode.ts")
    ])
  )
  const input = {
    cluster: "check",
    node: { id: "check" },
    membership: { mode: "static" },
    election: { strategy: "none" }
  }
  return (yield* startCluster(yield* configFromCode(configSchema([]), input), {})).services
})
