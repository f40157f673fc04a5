/** What `config check` says about a profile that protects less than one of `init`. Its groups must keep serving. */
import { isLoopback } from "@coterie/membership/internal/hostPort"
import { Effect } from "effect"

import { ownAddress } from "../../config/ownAddress.ts"
import { enginesOf } from "../../config/sections/backendSchema.ts"
import { hostOf } from "../../core/hostOf.ts"
import type { Engines } from "../../engines/Engines.ts"
import { type HostConfig, profilesOf } from "./config.ts"
import { clientCaPathIn, seesOtherGroups } from "./tenancy.ts"

export const profileNotices = async (config: HostConfig, kinds: Engines["Service"]): Promise<ReadonlyArray<string>> => {
  const { host } = config.replicas
  const [only] = enginesOf(config)
  const hosting = only && kinds[only.engine.kind]?.hosting
  if (host === undefined || only === undefined || hosting === undefined) return []
  const engine = await Effect.runPromise(hosting.load(() => only.engine, only.path.join(".")))
  const address = host.listen ?? host.address ?? hostOf(ownAddress(config)) ?? config.peer.listen.host
  const isLocal = isLoopback(address.replace(/^\[|]$/g, ""))
  return [...profilesOf(config)].flatMap(([name, profile]) => {
    const key = `replicas.profiles.${name}`
    const isOpen = !isLocal && clientCaPathIn(engine, profile.flags) === undefined
    return [
      isOpen &&
        `${key}.flags require no certificate, so only a group's own users keep the network out; move the groups to a platform with TLS, as coterie init --platform writes it`,
      seesOtherGroups(engine, profile) &&
        `${key} lacks confine: true, so its clients can read the other groups' files, and --client-ca is refused`
    ].filter((notice) => notice !== false)
  })
}
