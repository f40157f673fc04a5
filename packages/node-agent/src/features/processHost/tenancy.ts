/** Applies a group's CA and limit to one replica. `replicas/tenants/core/limits.ts` explains the suspension. */
import { X509Certificate } from "node:crypto"
import { readFile } from "node:fs/promises"
import { isAbsolute } from "node:path"

import { formatBytes } from "@coterie/election/rules"
import { Clock, DateTime, Effect } from "effect"

import type { EngineProcesses } from "../../engines/EngineHosting.ts"
import { casIn, harmOf } from "../../hosting/tenantCas.ts"
import type { Profile } from "./config.ts"
import type { Profiles } from "./profiles.ts"
import type { ReplicaRecord } from "./replicaRecord.ts"

/** Changes only with a setting that the engine reads at its start. Undefined without one. */
export const tenancyVersionOf = (engine: EngineProcesses, { tenancy }: ReplicaRecord): string | undefined => {
  const flags = engine.withTenancy?.([], { clientCaFile: tenancy?.clientCa, maxBytes: tenancy?.maxBytes }) ?? []
  return flags.length === 0 ? undefined : flags.join(" ")
}

/** The limit that the host must enforce, because the engine has no quota. */
export const hostedLimitOf = (engine: EngineProcesses, { tenancy }: ReplicaRecord): number | undefined =>
  tenancy?.maxBytes === undefined || (engine.withTenancy?.([], { maxBytes: 1 }).length ?? 0) > 0
    ? undefined
    : tenancy.maxBytes

/** The file of the CAs that the replica's client port trusts, if it verifies clients at all. */
export const clientCaPathIn = (engine: EngineProcesses, flags: ReadonlyArray<string>): string | undefined =>
  engine.filesIn?.(flags).listeners.find(({ verifies }) => verifies === "agents")?.ca

export const overLimit = (maxBytes = 0): string => `its group has exceeded its limit of ${formatBytes(maxBytes)}`

const warningMillis = 30 * 86_400_000

const expiries = new WeakMap<object, number>()

/** The date on which the first of the group's CAs expires, if that is within 30 days. */
export const caExpiryOf = Effect.fnUntraced(function* ({ tenancy }: ReplicaRecord) {
  if (tenancy?.clientCaPem === undefined) return undefined
  const blocks = () => tenancy.clientCaPem?.split(/^(?=-----BEGIN )/m) ?? []
  const millis =
    expiries.get(tenancy) ?? Math.min(...blocks().map((block) => new X509Certificate(block).validToDate.getTime()))
  expiries.set(tenancy, millis)
  return millis - (yield* Clock.currentTimeMillis) > warningMillis
    ? undefined
    : DateTime.formatIsoDate(DateTime.makeUnsafe(millis))
})

/** Whether a client of the profile's replicas can read the other groups' files. */
export const seesOtherGroups = (engine: EngineProcesses, { confine }: Profile): boolean =>
  engine.clientsNameFiles === true && confine !== true

/** The CAs that the profiles give to all of their groups, for clients and for peers. */
export const platformCasOf = (engine: EngineProcesses, profiles: Profiles): Effect.Effect<string> =>
  Effect.promise(async () => {
    const listeners = [...profiles.current().values()].flatMap(({ flags }) => engine.filesIn?.(flags).listeners ?? [])
    const paths = new Set(listeners.flatMap(({ ca = "", verifies }) => (verifies && isAbsolute(ca) ? ca : [])))
    return (await Promise.all(Array.from(paths, (path) => readFile(path, "utf8").catch(() => "")))).join("\n")
  })

const problems = new WeakMap<object, { readonly platformPem: string; readonly problem: string | undefined }>()

/** The harm that one of the group's CAs does. A stored group may still have such CAs. */
export const caProblemOf = Effect.fnUntraced(function* (
  { tenancy }: ReplicaRecord,
  platformCas: Effect.Effect<string>
) {
  if (tenancy?.clientCaPem === undefined) return undefined
  const platformPem = yield* platformCas
  const known = problems.get(tenancy)
  if (known?.platformPem === platformPem) return known.problem
  const file = yield* casIn(tenancy.clientCaPem)
  const platform = yield* casIn(platformPem)
  const [problem] = file.flatMap((ca) => harmOf(ca, file, platform) ?? [])
  problems.set(tenancy, { platformPem, problem })
  return problem
})
