/** Whether a restart would change what a running replica uses. */
import { Effect } from "effect"

import { refreshCopies } from "./confine.ts"
import type { Runnable } from "./profiles.ts"
import type { HostParts, ReplicaHome } from "./replicaHome.ts"
import { servesOtherCertificate } from "./servedCertificates.ts"
import { startFiles } from "./startFiles.ts"
import { tenancyVersionOf } from "./tenancy.ts"

export const differsFromStart = Effect.fnUntraced(function* (parts: HostParts, home: ReplicaHome, profile: Runnable) {
  const { filesHash, profileVersion, tenancyVersion } = home.record()
  yield* Effect.ignore(refreshCopies(new Map(home.record().copies), home.directory))
  // It comes first, because it also makes the replica load its certificate.
  if (yield* servesOtherCertificate(parts, home, profile.flags)) return true
  if (profile.version !== profileVersion || tenancyVersion !== tenancyVersionOf(parts.engine, home.record()))
    return true
  const { hash } = startFiles(parts.engine, home.directory, profile.flags)
  return filesHash !== undefined && filesHash !== (yield* hash)
})

/** A stored record may lack the hash. Its replica is then taken to run with the files as they are now. */
export const adoptFiles = Effect.fnUntraced(function* ({ engine, profiles }: HostParts, home: ReplicaHome) {
  if (home.record().filesHash !== undefined) return
  const { flags } = yield* profiles.of(home.record())
  yield* home.save({ filesHash: yield* startFiles(engine, home.directory, flags).hash })
})
