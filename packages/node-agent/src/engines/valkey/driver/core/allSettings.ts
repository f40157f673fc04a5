/** All settings of a server, which a restart compares: what `CONFIG SET` has changed is gone unless a file has it. */
import type { EngineMember } from "@coterie/election"
import { isTemporaryPath } from "@coterie/election/internal/core/temporaryPath"

import type { ServerStatus } from "../ClusterSurvey.ts"
import { fieldsOf, textOf } from "./replies.ts"

/** A module may add settings, so this goes by the name. */
const secret = /pass|auth$|secret|token|credential|api-?key/i

/** Old names of other settings, and the settings that a failover or an agent changes. */
const leftOut = /slave|ziplist|^(lua-time-limit|replicaof|cluster-slot-stats-enabled)$/

/** Reads the answer of `CONFIG GET *`. Credentials become "set" or "unset". */
export const readAllSettings = (reply: unknown): Readonly<Record<string, string>> => {
  const fields = fieldsOf(reply)
  const isOldName = (name: string) => name.startsWith("master") && fields.has(name.replace("master", "primary"))
  return Object.fromEntries(
    [...fields]
      .filter(([name]) => !leftOut.test(name) && !isOldName(name))
      .map(([name, value]) => {
        const text = textOf(value)
        return [name, secret.test(name) ? (text === "" ? "unset" : "set") : text]
      })
  )
}

/** What a restart needs to know of a server's settings. */
export const settingsOf = ({ config, modules, users }: ServerStatus): Pick<EngineMember, "protection" | "settings"> =>
  config === undefined
    ? {}
    : {
        settings: {
          ...config,
          ...(users && { "ACL USERS": users.toSorted().join(" ") }),
          ...(modules && { "MODULE LIST": modules.toSorted().join(" ") })
        },
        protection: protectionOf(config)
      }

/** A setting counts only where it takes effect: without `maxmemory`, no policy evicts. */
const protectionOf = (config: Readonly<Record<string, string>>): Readonly<Record<string, number>> => {
  const is = (name: string, value: string) => Number(config[name] === value)
  const { "maxmemory-policy": policy = "", "shutdown-on-sigterm": shutdown = "", dir = "", save = "" } = config
  const hasAof = config["appendonly"] === "yes"
  const limit = Number(config["maxmemory"]) || Number.MAX_SAFE_INTEGER
  const evicted = limit === Number.MAX_SAFE_INTEGER ? -1 : ["volatile", "allkeys"].indexOf(policy.split("-")[0] ?? "")
  const confirming = config["min-replicas-max-lag"] === "0" ? 0 : Number(config["min-replicas-to-write"] ?? 0)
  return {
    appendonly: Number(hasAof),
    appendfsync: hasAof ? ["no", "everysec", "always"].indexOf(config["appendfsync"] ?? "") : 0,
    "no-appendfsync-on-rewrite": hasAof ? is("no-appendfsync-on-rewrite", "no") : 0,
    save: hasAof ? 0 : -snapshotSecondsOf(save),
    "shutdown-on-sigterm": Number(hasAof || !shutdown.includes("nosave")),
    "stop-writes-on-bgsave-error": save === "" ? 1 : is("stop-writes-on-bgsave-error", "yes"),
    dir: Number(!isTemporaryPath(dir)),
    maxmemory: limit,
    "maxmemory-policy": -evicted,
    "replica-ignore-maxmemory": is("replica-ignore-maxmemory", "yes"),
    "min-replicas-to-write": confirming,
    "min-replicas-max-lag": Math.sign(confirming),
    "replica-read-only": is("replica-read-only", "yes"),
    requirepass: is("requirepass", "set")
  }
}

/** The shortest time between two snapshots. `save` lists pairs of seconds and changes. */
const snapshotSecondsOf = (save: string): number =>
  Math.min(Number.MAX_SAFE_INTEGER, ...Array.from(save.matchAll(/(\d+) \d+/g), ([, seconds]) => Number(seconds)))
