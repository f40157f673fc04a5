/** Turns a profile and a replica's tenancy into the command line of one start. */
import { join } from "node:path"

import { replaceFile } from "@coterie/membership/internal/replaceFile"
import { Effect } from "effect"

import { plainLines } from "../../config/files/readArmoured.ts"
import type { EngineProcesses } from "../../engines/EngineHosting.ts"
import { Refused, tryTo } from "../../hosting/replicaFailure.ts"
import { readableCas } from "../../hosting/tenantCas.ts"
import { copiesOf, filesNamedIn, refreshCopies, sandboxOptions } from "./confine.ts"
import type { Command } from "./processes.ts"
import type { Profiles, Runnable } from "./profiles.ts"
import { replicaFiles, type ReplicaRecord } from "./replicaRecord.ts"
import { startFiles } from "./startFiles.ts"
import { clientCaPathIn, tenancyVersionOf } from "./tenancy.ts"

/** The same command, unless the profile confines its replicas. */
export const confinedIfWanted = Effect.fnUntraced(function* (profiles: Profiles, profile: Runnable, command: Command) {
  const sandbox = yield* profiles.sandboxOf(profile)
  const { args, directory, program } = command
  if (sandbox === undefined) return command
  const options = yield* sandboxOptions({
    readable: [program, ...(yield* filesNamedIn(args, directory))],
    writable: [directory, ...(profile.confinePaths ?? [])]
  })
  return {
    ...command,
    program: sandbox,
    args: ["--chdir", directory, ...options, program, ...args],
    isConfined: true
  }
})

/**
 * The profile's flags with the replica's tenancy and its copies of the certificates. It writes the files that they
 * name.
 */
export const ownFlags = Effect.fnUntraced(function* (
  engine: EngineProcesses,
  record: ReplicaRecord,
  profile: Runnable,
  directory: string
) {
  const { listeners, read } = startFiles(engine, directory, profile.flags)
  const { clientCaPem, maxBytes } = record.tenancy ?? {}
  const platformCa = clientCaPathIn(engine, profile.flags)
  if (clientCaPem !== undefined && platformCa === undefined) return yield* new Refused({ message: unverified(record) })
  const clientCaFile = clientCaPem === undefined ? undefined : join(directory, replicaFiles.clientCas)
  if (clientCaFile !== undefined) {
    const both = `${plainLines(yield* read(platformCa))}${yield* readableCas(clientCaPem ?? "")}`
    yield* tryTo(`write ${clientCaFile}`, () => replaceFile(clientCaFile, both))
  }
  const copies = profile.confine === true ? copiesOf(listeners, directory) : new Map<string, string>()
  yield* refreshCopies(copies, directory)
  const flags = profile.flags.map((flag) => flag.replace(/(?<==).*/s, (path) => copies.get(path) ?? path))
  return {
    flags: engine.withTenancy?.(flags, { clientCaFile, maxBytes }) ?? flags,
    tenancyVersion: tenancyVersionOf(engine, record),
    copies: copies.size === 0 ? undefined : [...copies]
  }
})

/** Without the check, anyone could connect to a group whose operator has given it a CA. */
export const unverified = ({ group }: ReplicaRecord): string =>
  `group ${group} has a CA of its own, but its profile does not verify clients; correct the profile, or run coterie group set ${group} --client-ca none`
