/** The part of the host that `--client-ca`, `--max-size` and `coterie group show` need. */
import { readFile } from "node:fs/promises"

import type { ReplicaHost } from "@coterie/rebalancer"
import { Effect } from "effect"

import type { GroupFiles } from "./groupFiles.ts"
import type { Hosted, HostedReplicas } from "./hostedReplicas.ts"
import { isAlive, memoryOf } from "./processes.ts"
import type { HostParts, Run } from "./replicaHome.ts"
import { clientCaPathIn, platformCasOf, seesOtherGroups } from "./tenancy.ts"

export const tenantHost = (
  parts: HostParts,
  replicas: HostedReplicas,
  files: GroupFiles,
  run: Run
): ReplicaHost["Service"]["tenants"] => ({
  configure: (replica, tenancy) => run(Effect.flatMap(replicas.known(replica), (one) => one.configure(tenancy))),
  platformCas: () => run(platformCasOf(parts.engine, parts.profiles)),
  describe: async (group, profile) => ({
    profile: await describeProfile(parts, files, group, profile),
    replicas: await run(
      Effect.forEach(
        replicas.all().filter(({ home }) => home.record().group === group),
        usageOf
      )
    )
  })
})

const describeProfile = async ({ engine, profiles }: HostParts, files: GroupFiles, group: string, name: string) => {
  const profile = profiles.current().get(name)
  if (profile === undefined) return undefined
  return {
    verifiesClients: clientCaPathIn(engine, profile.flags) !== undefined,
    seesOtherGroups: seesOtherGroups(engine, profile),
    ...(await files.describe(group, name))
  }
}

const usageOf = Effect.fnUntraced(function* ({ databaseBytes, home }: Hosted) {
  const { name, process, url } = home.record()
  const isRunning = yield* isAlive(process)
  return {
    name,
    databaseBytes: yield* databaseBytes,
    memoryBytes: isRunning ? memoryOf(process) : undefined,
    connections: isRunning ? yield* Effect.promise(() => connectionsAt(new URL(url))) : undefined,
    logFile: home.pathOf("log")
  }
})

const hex = (number: string, digits: number) => Number(number).toString(16).toUpperCase().padStart(digits, "0")

/**
 * The established connections to this port, those of the agents among them. Linux lists each with its local address and
 * its state, in hex.
 */
const connectionsAt = async ({ hostname, port }: URL): Promise<number | undefined> => {
  const tables = await Promise.all(["tcp", "tcp6"].map((name) => readFile(`/proc/net/${name}`, "utf8").catch(() => "")))
  // Machines on loopback addresses share the table, and may use the same port.
  const address = hostname.startsWith("127.")
    ? hostname
        .split(".")
        .toReversed()
        .map((part) => hex(part, 2))
        .join("")
    : ""
  const established = new RegExp(`^ *\\d+: \\w*${address}:${hex(port, 4)} \\S+ 01 `, "gm")
  return tables.join("") === "" ? undefined : (tables.join("").match(established)?.length ?? 0)
}
