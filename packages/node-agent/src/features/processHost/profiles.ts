/** Turns a profile into what a replica runs. */
import { createHash } from "node:crypto"
import { stat } from "node:fs/promises"
import { delimiter, dirname, isAbsolute } from "node:path"

import { Cache, Effect } from "effect"
import which from "which"

import { environment } from "../../cli/process/environment.ts"
import type { BackupTools, EngineProcesses } from "../../engines/EngineHosting.ts"
import { Refused, type ReplicaFailure, toSentence } from "../../hosting/replicaFailure.ts"
import type { Profile } from "./config.ts"
import { findBubblewrap, sandboxOptions } from "./confine.ts"
import { flagsFor } from "./core/flags.ts"
import { cachedVersions } from "./programVersions.ts"
import type { ReplicaRecord } from "./replicaRecord.ts"

export interface Runnable extends Profile {
  /** An absolute path. */
  readonly program: string
  /** Changes with the flags, and with the program's file. */
  readonly version: string
  /** What the program says its version is. */
  readonly engineVersion: string | undefined
}

export type Profiles = Effect.Success<ReturnType<typeof makeProfiles>>

export const profileNameOf = ({ spec }: Pick<ReplicaRecord, "spec">): string => spec?.profile ?? "default"

/** `current` returns the profiles as of the last reload. */
export const makeProfiles = Effect.fnUntraced(function* (
  current: () => ReadonlyMap<string, Profile>,
  engine: EngineProcesses
) {
  const versionOf = yield* cachedVersions(engine)
  const bubblewrap = yield* findBubblewrap(findProgram)
  const locate = Effect.fnUntraced(function* (name: string) {
    const profile = current().get(name)
    if (profile === undefined)
      return yield* new Refused({ message: `this node has no profile ${name} in replicas.profiles` })
    const { program = engine.program } = profile
    const found = yield* findProgram(program)
    if (found === undefined)
      return yield* new Refused({
        message: `cannot find ${program}; install it, or set replicas.profiles.${name}.program`
      })
    return { profile, found }
  })
  /** The path of bubblewrap, if the profile confines its replicas. Fails if this node cannot do that. */
  const sandboxOf = ({ confine }: Profile) => (confine === true ? bubblewrap : Effect.undefined)
  const runnable = Effect.fnUntraced(function* (name: string): Effect.fn.Return<Runnable, ReplicaFailure> {
    const { found, profile } = yield* locate(name)
    const version = createHash("sha256")
      .update(JSON.stringify([found, profile.flags, ...(profile.confine === true ? [profile.confinePaths ?? []] : [])]))
      .digest("hex")
    return { ...profile, program: found.path, version, engineVersion: yield* versionOf(found) }
  })
  return {
    current,
    names: Effect.suspend(() =>
      Effect.filter(current().keys(), (name) =>
        Effect.isSuccess(Effect.flatMap(locate(name), ({ profile }) => sandboxOf(profile)))
      )
    ),
    sandboxOf,
    /** The profiles whose programs have a known version. */
    programs: Effect.gen(function* () {
      const programs = []
      for (const profile of current().keys()) {
        const { engineVersion: version, skipVersionCheck } =
          (yield* Effect.orElseSucceed(runnable(profile), () => undefined)) ?? {}
        if (version === undefined || engine.versions === undefined) continue
        const joins = skipVersionCheck === true ? {} : engine.versions.accepts(version, "join")
        programs.push({ profile, version, joins })
      }
      return programs
    }),
    /** Fails if this node cannot run the replica. */
    of: profileFrom(runnable),
    /** Makes an `of` for one pass over many replicas. It looks for each program only once. */
    forPass: Effect.map(Cache.make({ lookup: runnable, capacity: Infinity }), (found) =>
      profileFrom((name) => Cache.get(found, name))
    )
  }
})

const profileFrom = (runnable: (name: string) => Effect.Effect<Runnable, ReplicaFailure>) =>
  Effect.fnUntraced(function* (replica: Pick<ReplicaRecord, "group" | "spec">) {
    const { group, spec } = replica
    const profile = yield* runnable(profileNameOf(replica))
    if (spec === undefined && profile.flags.some((flag) => flag.includes("{id}")))
      return yield* new Refused({
        message: `the profile default uses {id}, but group ${group} is not in the agents' list`
      })
    const words = { group, id: spec?.id ?? "" }
    return {
      ...profile,
      flags: flagsFor(profile.flags, words),
      confinePaths: flagsFor(profile.confinePaths ?? [], words)
    }
  })

export const toolsOf = (profiles: Profiles, profile: Runnable, replica: Pick<ReplicaRecord, "spec">): BackupTools => ({
  engineVersion: profile.engineVersion,
  restoreProgram: restoreProgramOf(profile, replica),
  // etcdutl opens the file for writing.
  confined: (program, file) =>
    Effect.zipWith(
      toSentence(profiles.sandboxOf(profile)),
      sandboxOptions({ readable: [program], writable: [file] }),
      (sandbox, options) => (sandbox === undefined ? [program] : [sandbox, ...options, program])
    )
})

/** Returns a function that finds the profile's `restoreProgram`, or else the program of the usual name. */
const restoreProgramOf = (profile: Runnable, replica: Pick<ReplicaRecord, "spec">) =>
  Effect.fnUntraced(function* (usualName: string) {
    const { program, restoreProgram = usualName } = profile
    const found = yield* findProgram(restoreProgram, [dirname(program)])
    const key = `replicas.profiles.${profileNameOf(replica)}.restoreProgram`
    return found?.path ?? (yield* new Refused({ message: `cannot find ${restoreProgram}; install it, or set ${key}` }))
  }, toSentence)

/** Looks in the directories `first`, and then on PATH. */
const findProgram = (name: string, first: ReadonlyArray<string> = []) =>
  Effect.promise(async () => {
    const directories = [...first, ...(environment["PATH"] ?? "").split(delimiter)].filter(isAbsolute)
    const path = await which(name, { nothrow: true, path: directories.join(delimiter) })
    // An empty PATH makes `which` search the working directory.
    if (path === null || !isAbsolute(path)) return undefined
    return stat(path).then(
      ({ mtimeMs, size }) => ({ path, sizeBytes: size, changedAt: mtimeMs }),
      () => undefined
    )
  })
