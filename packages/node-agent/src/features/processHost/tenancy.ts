/**
 * Applies a group's CA and limit to one replica, and measures what it uses. `replicas/tenants/core/limits.ts` explains
 * the suspension.
 */
import { X509Certificate } from "node:crypto"
import { stat } from "node:fs/promises"
import { join } from "node:path"

import { formatBytes } from "@coterie/election/rules"
import { Clock, DateTime, Effect } from "effect"

import type { EngineProcesses } from "../../runtime/engines/EngineHosting.ts"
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

export const databaseBytesIn = ({ backup }: EngineProcesses, dataDirectory: string): Effect.Effect<number> =>
  Effect.promise(async () => {
    const sizes = await Promise.all(
      (backup?.files ?? []).map((file) =>
        stat(join(dataDirectory, file)).then(
          ({ size }) => size,
          () => 0
        )
      )
    )
    return sizes.reduce((sum, size) => sum + size, 0)
  })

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
