/** Warns at the start of what works now, and fails at the next start or boot. */
import { statfs } from "node:fs/promises"

import { Effect } from "effect"

import { warnOfRoot } from "../../../runtime/ownership.ts"
import type { HostParts } from "../replicaHome.ts"

/** The magic numbers of tmpfs and ramfs. */
const inMemory = new Set([0x01_02_19_94, 0x85_84_58_f6])

export const warnOfMachine = Effect.fnUntraced(
  function* ({ disk, keys }: HostParts, stateDirectory: string) {
    // A disk that hangs must not hold up the start.
    if (!(yield* Effect.isSuccess(disk.requireOpen))) return
    yield* warnOfRoot(keys.directory)
    for (const directory of [keys.directory, stateDirectory])
      if (inMemory.has((yield* Effect.tryPromise(() => statfs(directory))).type))
        yield* Effect.logWarning(`${directory} is in memory, so a reboot deletes it; choose a directory on a disk`, {
          event: "replicas.memory_disk"
        })
  },
  (warn) => Effect.ignore(warn)
)
