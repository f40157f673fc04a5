/** Keeps the coordinator informed of the copies in this process. */
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { Effect } from "effect"

import { writeStates } from "../host/core/hostCopies.ts"
import type { ShardHost } from "../host/hostShards.ts"
import type { Copies } from "./keepCopies.ts"

/** Hands the copies' states to the host now, and after each change until the scope closes. */
export const announceCopies = Effect.fnUntraced(function* (
  { hasChanged, state }: Pick<Copies, "hasChanged" | "state">,
  host: ShardHost,
  standbys: number
) {
  const { warmUpMillis } = state.options
  const announce = Effect.suspend(() => {
    hasChanged.closeUnsafe()
    const copies = { standbys, warmUpMillis, states: writeStates(state), roles: state.roles }
    return host.apply({ _tag: "CopiesChanged", copies })
  })
  yield* announce
  yield* hasChanged.await.pipe(Effect.andThen(announce), Effect.forever, keepRunning("shards"), Effect.forkScoped)
})
