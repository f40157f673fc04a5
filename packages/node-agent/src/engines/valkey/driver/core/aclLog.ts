/**
 * Reads `ACL LOG`, and keeps only what may have been refused to a replica or a Sentinel. So no application's keys or
 * channels are kept.
 */
import type { Refusal } from "../ClusterSurvey.ts"
import { fieldsOf, listOf, parseAddress, textOf } from "./replies.ts"

/** The name that a Sentinel gives its connections. */
export const sentinelClient = / name=sentinel-[\da-f]{8}-(cmd|pubsub) /

/** The command with which a Sentinel asks another for its vote. */
export const voteCommand = "sentinel|is-master-down-by-addr"

/** A replica has no flag until its handshake has succeeded, and a Sentinel has no name without `+client|setname`. */
const memberCommands = new Set(["psync", "replconf", voteCommand])

/** Members work without these. */
const optional = new Set(["client|setname", "script|kill"])

/** Whether the server's `INFO` counts any refusal. Without one, its log is not worth a request. */
export const hasRefused = (info: string): boolean => info.includes("errorstat_NOPERM:")

/** The refusals in the reply. A Sentinel accepts `PUBLISH` only from its peers. */
export const readRefusals = (reply: unknown, isSentinel = false): ReadonlyArray<Refusal> =>
  listOf(reply).flatMap((entry) => refusalIn(fieldsOf(entry), isSentinel) ?? [])

const refusalIn = (fields: ReadonlyMap<string, unknown>, isSentinel: boolean): Refusal | undefined => {
  const read = (name: string) => textOf(fields.get(name))
  const reason = read("reason")
  const object = read("object")
  const client = read("client-info")
  if (reason !== "command" && reason !== "channel") return undefined
  const [command, permission] = reason === "command" ? [object, `+${object}`] : [valueIn(client, "cmd"), `&${object}`]
  const isMember = sentinelClient.test(client) || valueIn(client, "flags").includes("S")
  const isTypical =
    memberCommands.has(command) || (command === "publish" && (isSentinel || object === "__sentinel__:hello"))
  if (optional.has(command) || !(isMember || isTypical)) return undefined
  return {
    user: read("username"),
    command,
    permission,
    count: Number(read("count")),
    ageSeconds: Number(read("age-seconds")),
    ...(!isMember && { host: parseAddress(valueIn(client, "addr")).host })
  }
}

const valueIn = (client: string, field: string): string => new RegExp(` ${field}=(\\S*)`).exec(client)?.[1] ?? ""

/** Members retry every second or two. A Sentinel sends `INFO` every 10 s, and subscribes again about as often. */
export const isOngoing = ({ ageSeconds, command, count }: Refusal): boolean =>
  count > 1 && ageSeconds <= (command === "info" || command === "subscribe" ? 11 : 3)
