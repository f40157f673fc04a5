/**
 * Runs a seed in namespaces of its own for network, mounts and processes, so it reaches nothing else and leaves nothing
 * behind.
 */
import { join } from "node:path"

import { EngineProcess } from "@coterie/tools-engines"
import { Duration, Effect } from "effect"

/** Routing rules can drop loopback packets only if they come before the rule for local addresses. */
const setUpNetwork = "ip link set lo up && ip rule add pref 100 lookup local && ip rule del pref 0"
const unshare = ["unshare", "--net", "--pid", "--mount-proc", "--kill-child"] as const

/**
 * `words` are the arguments of `env`. Kills the program after `minutes`. Its output goes to `seed.log` in the folder;
 * gives the last lines.
 */
export const runIsolated = Effect.fnUntraced(function* (
  words: ReadonlyArray<string>,
  folder: string,
  minutes: number = 10
) {
  const command = [...unshare, "sh", "-c", `${setUpNetwork} && exec env "$@"`, "sh", ...words] as const
  const child = new EngineProcess({ id: "seed", command, logPath: join(folder, "seed.log") })
  child.start()
  yield* Effect.sleep("200 millis").pipe(
    Effect.repeat({ until: () => child.exit !== undefined }),
    Effect.timeoutOption(Duration.minutes(minutes)),
    Effect.ensuring(Effect.promise(() => child.kill()))
  )
  return child.logTail(10)
})
