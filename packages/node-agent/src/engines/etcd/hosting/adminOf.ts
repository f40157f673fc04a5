/** Administers one of the host's own replicas. */
import { openEtcdAdmin } from "@coterie/election/internal/etcdAdmin"
import { Effect } from "effect"

import type { Access } from "../../askReplica.ts"
import type { BackupLogin } from "../../EngineHosting.ts"
import { groupedOptions } from "../../groupedOptions.ts"

/** It acts as the agents' user, unless it gets another one. */
export const adminOf = Effect.fnUntraced(function* ({ engine, key }: Access, origin: string, user?: BackupLogin) {
  const { auth, tls } = yield* Effect.mapError(groupedOptions(engine, key), ({ message }) => message)
  return yield* openEtcdAdmin({ origin, auth: user ?? auth, tls })
})
