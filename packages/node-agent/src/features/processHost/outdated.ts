/** Whether a restart would change what a running replica uses. */
import { Effect } from "effect"

import type { Runnable } from "./profiles.ts"
import type { HostParts, ReplicaHome } from "./replicaHome.ts"
import { startFiles } from "./startFiles.ts"

export const differsFromStart = Effect.fnUntraced(function* (
  { engine }: HostParts,
  home: ReplicaHome,
  profile: Runnable
) {
  const { filesHash, profileVersion } = home.record()
  if (profile.version !== profileVersion) return true
  return (
    filesHash !== undefined && filesHash !== (yield* startFiles(engine, home.directory, profile.flags).hash)
  )
})

/** An earlier release has stored no hash, so its replicas are taken to run with the files as they are at the upgrade. */
export const adoptFiles = Effect.fnUntraced(function* ({ engine, profiles }: HostParts, home: ReplicaHome) {
  if (home.record().filesHash !== undefined) return
  const { flags } = yield* profiles.of(home.record())
  yield* home.save({ filesHash: yield* startFiles(engine, home.directory, flags).hash })
})
